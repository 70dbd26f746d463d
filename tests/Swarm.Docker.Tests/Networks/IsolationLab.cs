// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Networking;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>
/// A host with a private engine, cabled to a network namespace that stands in for the rest of the world. Neither has a route out. Every
/// address serves TCP port 8080, and the unrestricted container <c>control</c> shows what is reachable without a policy.
/// </summary>
internal sealed class IsolationLab : IAsyncDisposable
{
    public const string Internet = "11.0.0.2 2a00::2";
    public const string OtherNode = "11.0.0.3 2a00::3";
    public const string Host = "11.0.0.1 2a00::1 10.213.0.1";
    public const string Containers = "11.1.0.2 2a00:1::2";
    public const string Forwarded = "11.0.0.9 2a00::9";
    public const string Name = "outside.example.com";
    public const string Private =
        "10.1.0.1 172.16.0.1 192.168.0.1 100.64.0.1 169.254.169.254 168.63.129.16 192.0.0.192 198.18.0.1 240.0.0.1 "
        + "fd00::1 fd00:ec2::254 fec0::1 64:ff9b::a01:1 2002:a01:1::1 2001::1";

    // A private DNS server that resolves every name to 11.0.0.2.
    private const string Resolver = """
        import socket
        s = socket.socket(type=socket.SOCK_DGRAM)
        s.setsockopt(socket.SOL_IP, 15, 1)  # IP_FREEBIND
        s.bind(("10.1.0.1", 53))
        while True:
            query, client = s.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            count = int(question[-3] == 1)
            header = query[:2] + bytes([0x81, 0x80, 0, 1, 0, count, 0, 0, 0, 0])
            s.sendto(header + question + count * bytes.fromhex("c00c 0001 0001 00000000 0004 0b000002"), client)
        """;

    private readonly string _home = Directory.CreateTempSubdirectory("swarm-isolation-").FullName;
    private readonly Stack<IAsyncDisposable> _owned = new();
    private PrivateEngine _engine = null!;
    private int _outside;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Gets a shell script that prints the addresses that accept a connection.</summary>
    public static string Probe(string addresses) =>
        $"for a in {addresses}; do nc -w 3 $a 8080 -e true 2>/dev/null && echo $a; done | xargs";

    public async Task StartAsync()
    {
        _engine = await PrivateEngine.StartAsync(cancellationToken: Cancel);
        _owned.Push(_engine);
        using NetworkNamespace outside = NetworkNamespace.Create();
        string[][] servers =
        [
            ["/bin/busybox", "httpd", "-f", "-p", "8080", "-h", _home],
            ["python3", "-c", Resolver],
        ];
        foreach (string[] server in servers)
        {
            NodeProcess process = NodeProcess.StartProgram(start => outside.Run(start), server[0], [], server[1..]);
            _owned.Push(process);
            _outside = process.Pid;
        }

        await ShellAsync(
            $"""
            echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
            echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
            ip link add lan0 type veth peer name lan0 netns {_outside}
            ip link set lan0 up
            $outside ip link set lo up
            $outside ip link set lan0 up
            ip address add 11.0.0.1/24 dev lan0
            ip address add 2a00::1/64 dev lan0
            for a in {Internet} {OtherNode} {Private}; do $outside ip address add $a dev lan0 nodad; done
            for a in {Internet}; do ip route add default via $a; done
            for a in 11.0.0.1 2a00::1; do $outside ip route add default via $a dev lan0 onlink; done
            iptables -t nat -A PREROUTING -d 11.0.0.9 -j DNAT --to 11.0.0.2
            ip6tables -t nat -A PREROUTING -d 2a00::9 -j DNAT --to 2a00::2
            echo nameserver 10.1.0.1 >{_home}/resolv.conf
            nsenter --target $(cat {_engine.Root}/holder.pid) --mount mount --bind {_home}/resolv.conf /etc/resolv.conf
            docker network create --ipv6 --subnet 11.1.0.0/24 --subnet 2a00:1::/64 open
            docker run -d --network host {PrivateEngine.Image} httpd -f -p 8080
            docker run -d --network open {PrivateEngine.Image} httpd -f -p 8080
            docker run -d --network open --name control {PrivateEngine.Image}
            """
        );
    }

    /// <summary>Starts or restarts a single-node cluster on the host.</summary>
    public async Task<(NodeProcess Process, SwarmClient Client)> StartNodeAsync(string name, int port, string flags = "")
    {
        string socket = Path.Combine(_home, name + ".sock");
        File.Delete(socket);
        string script =
            $"mount --bind {_home}/resolv.conf /etc/resolv.conf && exec '{Tool.Path("swarmd")}' --state-dir {_home}/{name} "
            + $"--engine-addr {_engine.Endpoint.OriginalString} --listen-control-api {socket} --listen-remote-api 11.0.0.1:{port} {flags}";
        string[] command = _engine.CommandInNetwork("unshare", "--mount", "--propagation", "slave", "sh", "-c", script);
        NodeProcess process = NodeProcess.StartProgram(command[0], [], command[1..]);
        _owned.Push(process);
        await process.WaitForSessionAsync();
        var client = new SwarmClient(socket);
        _owned.Push(client);
        await Eventually.TrueAsync("the node has registered", async () =>
            (await client.Nodes.ListAsync(cancellationToken: Cancel)).Any(static n => n.Description?.Engine is not null)
        );
        return (process, client);
    }

    /// <summary>Starts a node without a Docker Engine on the other machine.</summary>
    public void StartOutsideNode(string name, params string[] flags) =>
        _owned.Push(
            NodeProcess.StartProgram(
                "nsenter",
                [],
                [
                    .. (string[])["--target", $"{_outside}", "--net", Tool.Path("swarmd"), "--executor", "process", "--networks", "off"],
                    .. (string[])["--hostname", name, "--state-dir", $"{_home}/{name}", "--listen-control-api", $"{_home}/{name}.sock"],
                    .. flags,
                ]
            )
        );

    /// <summary>Runs a script on the host. Commands that start with <c>$outside</c> run in the other namespace.</summary>
    public async Task<string> ShellAsync(string script)
    {
        string variables = $"export DOCKER_HOST={_engine.Endpoint.OriginalString} outside='nsenter --target {_outside} --net'\n";
        CommandResult result = await _engine.InNetworkAsync(Cancel, "bash", "-ec", variables + script);
        Assert.True(result.ExitCode == 0, $"{script}\n{result.Output}{result.Error}");
        return result.Output.Trim();
    }

    /// <summary>Enables ufw on the host with its default configuration, and more rules at the end of <c>after.rules</c>.</summary>
    public async Task EnableUfwAsync(string afterRules)
    {
        await ShellAsync($"mkdir -p {_home}/ufw/applications.d; cp /usr/share/ufw/ufw.conf /usr/share/ufw/iptables/*.rules {_home}/ufw");
        await File.AppendAllTextAsync($"{_home}/ufw/after.rules", afterRules + "\n", Cancel);
        await UfwAsync("--force enable");
    }

    /// <summary>Runs ufw on the host, without touching this machine's configuration.</summary>
    public Task UfwAsync(string arguments) =>
        ShellAsync($"unshare --mount sh -ec 'mount --bind {_home}/ufw /etc/ufw; mount -t tmpfs tmpfs /run; ufw {arguments}'");

    public async Task RestartEngineAsync()
    {
        await _engine.StopAsync(Cancel);
        await _engine.RestartAsync(Cancel);
    }

    public Task<string> ProbeAsync(string container, string addresses) => ShellAsync($"docker exec {container} sh -c '{Probe(addresses)}'");

    public Task<string> GetAddressesAsync(string container) =>
        ShellAsync($"docker exec {container} ip -o address show scope global" + " | awk -F '[ /]+' '{print $4}' | xargs");

    /// <summary>Waits until a running container's name contains a string, and returns its ID.</summary>
    public async Task<string> FindAsync(string name)
    {
        string command = $"docker ps -q --filter name={name}";
        await Eventually.TrueAsync($"{name} is running", async () => (await ShellAsync(command)).Length > 0);
        return await ShellAsync(command);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable owned in _owned)
        {
            await owned.DisposeAsync();
        }

        Directory.Delete(_home, recursive: true);
    }
}
