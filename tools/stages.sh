# shellcheck shell=bash disable=SC2016,SC2034 # tools/verify reads the table, and expands a command when it runs it
# The stages of `make verify`. tools/verify defines `stage` and `part`, and runs the parts in this order.
#
#   stage NAME
#   part NAME TRAITS NEEDS COMMAND
#
# TRAITS   real: the part runs alone, because on two cores another part's load makes real daemons miss their deadlines.
#          virtual: it needs no real time, and runs beside the real parts on the CPU that they leave.
#          random: it draws its cases from SEED, or those of its property tests from RAPID_SEED.
# NEEDS    the arguments of tools/deps: its shared sets, and PROGRAM:PACKAGE for anything else to install.
# COMMAND  runs in the checkout's root, and can call the functions of tools/parts.sh.
#
# Split a part that would take more than 45 minutes alone on two cores.

# These variables narrow or alter a part, so a run with one of them is not recorded. test/README.md explains them.
narrowing=(ANSIBLE CELLS DETECT FROM HOURS KERNELS MINUTES MODELS PACKAGE PROFILE QUICK ROWS RUN SEEDS SERVICES STEPS VIPD)

stage simulate
part simulate-mixed virtual,random '' 'make simulate'
part simulate-pair virtual,random '' 'make simulate PROFILE=pair'
part simulate-fencing virtual,random '' 'make simulate PROFILE=fencing HOURS="${HOURS:-50}"'
part simulate-slow virtual,random '' 'make simulate PROFILE=slow HOURS="${HOURS:-50}"'
part steady virtual,random '' steady
part long real,random 'test debian' 'suite long'

stage mutants
part simulator-mutants-lease virtual test 'suite simulator-mutants-lease'
part simulator-mutants-other virtual test 'suite simulator-mutants-other'
part mutate real test 'go run ./test/mutate'

stage model
part model-lease virtual 'cc spin:spin' 'models lease'
part model-witness virtual 'cc spin:spin' 'models witness'
part model-other virtual 'cc spin:spin' 'models -v -e lease -e witness'

stage lab
part scenarios real test 'suite scenarios'
part attacks real test 'suite attacks'
part servers real 'test ipmi' 'suite servers'
part browser real 'test browser' 'suite browser'
part clouds real 'test moto openstack:python3-openstackclient /usr/lib/python3/dist-packages/neutron:python3-neutron' \
	'PATH+=:$HOME/.cache/vipd-moto/bin suite clouds'
part stores real '' tools/stores

stage upgrade
part upgrade real test 'suite upgrade'
part operations-1 real,random test operations
part operations-2 real,random test operations

stage versus
part versus real test 'suite versus'
part slowness real 'keepalived tc:iproute2 mkfs.ext4:e2fsprogs losetup:mount' '
	[[ -n ${VIPD:-} ]] || make build
	remains go run ./test/slowness -cells "${CELLS:-.}" -detect "${DETECT:-0s}" -vipd "${VIPD:-$PWD/bin/vipd}"'
part workloads real 'demo debian' '
	[[ -n ${PACKAGE:-} ]] || build_package
	remains go run ./test/workloads -rows "${ROWS:-.}" -detect "${DETECT:-0s}" -package "${PACKAGE:-$deb}"'
part differential real,random test 'suite differential'

stage manual
part manual real test 'suite manual'
part recipes real 'test debian psql:postgresql-client' 'build_package; VIPD_TEST_PACKAGE=$deb suite recipes'
part acceptance real 'demo debian' 'acceptance -steps "${STEPS:-}" -ansible "${ANSIBLE:-}"'
part services real 'demo debian' 'acceptance -services "${SERVICES:-.}"'
part storage real 'demo debian ipmi' 'acceptance -storage'
part azure real 'demo debian' 'acceptance -azure'

stage guests
part kernels real 'qemu kernels' 'remains tools/kernels ${KERNELS:-5.10 6.1 6.12}'
part watchdogs real 'qemu kernels' 'remains tools/watchdogs 6.1'
part selinux real 'qemu kernels demo debian' 'build_package amd64; remains tools/selinux "$deb"'
part kubernetes real 'qemu debian psql:postgresql-client kubernetes' 'setups Kubernetes'
part drbd real 'qemu debian psql:postgresql-client' 'setups DRBD'

stage package
part reproduce real 'rpm:rpm systemctl:systemd' 'tools/reproduce "$(tools/version)" "$(tools/version time)"'
part templates real '' tools/templates

stage race
part race-unit real,random test 'suite race-unit'
part race-election real,random test 'suite race-election'
part race-kernel real,random test 'suite race-kernel'
part race-simulator-1 real,random test 'suite race-simulator-1'
part race-simulator-2 real,random test 'suite race-simulator-2'
part race-seeds-1 real,random test 'suite race-seeds-1'
part race-seeds-2 real,random test 'suite race-seeds-2'
part race-seeds-3 real,random test 'suite race-seeds-3'
