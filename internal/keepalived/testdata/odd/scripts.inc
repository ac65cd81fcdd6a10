vrrp_script web {
    script "/usr/bin/curl -fs http://127.0.0.1/?a=1&b=2"
    interval 0.01
    timeout soon
    fall 1000
    weight 10
}
