//! Tests the features of sockets and pipes that the differential test cannot compare.

use crate::python::python;
use crate::runtimes::is_installed;
use crate::{assert_contains, output};

/// Returns the output of the function `write` in the code.
fn run(lines: &str, code: &str) -> Vec<String> {
    output(&mut *python(1, lines, code).start(), "call n1 write")
}

#[test]
fn the_input_of_a_server_stays_open_and_the_input_of_the_setup_does_not() {
    let code = "
        import select

        def write():
            in_thread(lambda: print('read', os.read(0, 1)))
            print(select.select([0], [], [], 0)[0])";
    assert_eq!(run("bootstrap.init_command = ['cat']", code), ["n1: []"]);
}

#[test]
fn each_end_of_a_named_pipe_waits_for_the_other_end() {
    let code = "
        def write():
            os.mkfifo('pipe')
            os.system('echo one >pipe & read word <pipe; echo $word; wait')
            os.system('cat pipe & echo two >pipe; rm pipe; wait')";
    assert_eq!(run("", code), ["n1: one", "n1: two"]);
}

#[test]
fn a_unix_socket_knows_the_process_at_its_other_end() {
    let code = "
        def pid(credentials):
            return int.from_bytes(credentials[:4], 'little')

        def peer(end):
            return pid(end.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))

        def write():
            listener, end = [socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in 'ab']
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
            listener.bind('\\0name')
            listener.listen()

            child = os.fork()
            if child == 0:
                end.connect('\\0name')
                end.send(b'%d' % peer(end))
                os._exit(0)

            end, _ = listener.accept()
            parent, [(_, _, sender)], _, _ = end.recvmsg(99, 99)
            print(int(parent) == os.getpid(), peer(end) == child, pid(sender) == child)
            os.wait()";
    assert_eq!(run("", code), ["n1: True True True"]);
}

#[test]
fn ss_lists_the_sockets_with_their_inodes() {
    if !is_installed("ss", "-V") {
        return;
    }

    let code = "
        def write():
            sockets = []
            for family, address in [(2, ('127.0.0.1', 80)), (10, ('::1', 81)), (1, '\\0name')]:
                sockets.append(socket.socket(family))
                sockets[-1].bind(address)
                sockets[-1].listen()
                if family != 1:
                    sockets.append(socket.socket(family, socket.SOCK_DGRAM))
                    sockets[-1].bind(address)

            print(*(os.fstat(one.fileno()).st_ino for one in sockets[::2]))
            os.system('ss -nleH | tr -s \" \"')";
    let lines = run("", code);
    let text = lines.join("\n");

    let expected = [
        "tcp LISTEN 0 0 127.0.0.1:80 0.0.0.0:* uid:1000 ino:",
        "tcp LISTEN 0 0 [::1]:81 *:* uid:1000 ino:",
        "u_str LISTEN 0 0 @name ",
    ];
    for (start, inode) in expected.iter().zip(lines[0].split(' ').skip(1)) {
        assert_contains(&text, &format!("{start}{inode} "));
    }
    assert_contains(&text, "udp UNCONN 0 0 127.0.0.1:80 ");
    assert_contains(&text, "udp UNCONN 0 0 [::1]:81 ");

    // The two other lines have the inodes and the port for clients, so `ss` prints no warning.
    assert_eq!(lines.len(), 7, "{text}");
}
