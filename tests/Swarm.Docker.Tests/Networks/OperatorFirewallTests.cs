// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Networks.IsolationLab;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Tests that the host's firewall treats tasks and sandboxes as it treats plain containers.</summary>
[Needs("python3", "ufw")]
public sealed class OperatorFirewallTests : IAsyncLifetime
{
    private const string Plain = "30070";
    private const string Mesh = "30080";
    private const string Internal = "30081";
    private const string HostMode = "30090";
    private const string Ports = $"{Plain} {Mesh} {Internal} {HostMode}";

    // The usual way to combine ufw with Docker, as in the networking guide. It recognizes containers by their private addresses.
    private const string UfwRules = """
        *filter
        :ufw-user-forward - [0:0]
        :DOCKER-USER - [0:0]
        -A DOCKER-USER -j ufw-user-forward
        -A DOCKER-USER -m conntrack --ctstate ESTABLISHED,RELATED -j RETURN
        -A DOCKER-USER -s 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16 -j RETURN
        -A DOCKER-USER -d 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16 -j DROP
        COMMIT
        """;

    private readonly IsolationLab _lab = new();
    private SwarmClient _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _lab.StartAsync();
        (_, _client) = await _lab.StartNodeAsync("first", 4242);
        await _lab.ShellAsync($"docker run -d --name plain --restart always -p {Plain}:80 {PrivateEngine.Image} web");
        await _client.Networks.CreateAsync(NetworkBuilder.Overlay("outer"), Cancel);
        await _client.Networks.CreateAsync(NetworkBuilder.Overlay("inner").Internal(), Cancel);
        await _client.Services.CreateAsync(Web("mesh").Network("outer").Publish($"{Mesh}:80"), Cancel);
        await _client.Services.CreateAsync(Web("closed").Network("inner").Publish($"{Internal}:80"), Cancel);
        await _client.Services.CreateAsync(Web("direct").Network("outer").Publish($"published={HostMode},target=80,mode=host"), Cancel);
        await UntilOpenAsync(Ports);
    }

    public ValueTask DisposeAsync() => _lab.DisposeAsync();

    [Fact]
    public async Task Ufw_ThroughReloadsUpdatesAndEngineRestarts_DecidesInBothDirections()
    {
        await _lab.EnableUfwAsync(UfwRules);
        Assert.Equal("", await FindOpenAsync(Ports));

        await _lab.UfwAsync($"route allow proto tcp to any port {Mesh}");
        Assert.Equal(Mesh, await FindOpenAsync(Ports));

        // Publishing another port rewrites the node's rules.
        await _lab.UfwAsync("route allow proto tcp to any port 30082");
        await _lab.UfwAsync("reload");
        await _client.Services.CreateAsync(Web("later").Publish(30082, 80), Cancel);
        await UntilOpenAsync("30082");
        Assert.Equal(Mesh, await FindOpenAsync(Ports));

        string[] containers = ["plain", await _lab.FindAsync("mesh"), await _lab.FindAsync("direct")];
        string box = await StartSandboxAsync();
        Assert.Equal("11.0.0.2 11.0.0.3", await _lab.ProbeAsync(box, "11.0.0.2 11.0.0.3"));
        await _lab.UfwAsync("route reject to 11.0.0.3");
        Assert.Equal("11.0.0.2", await _lab.ProbeAsync(box, "11.0.0.2 11.0.0.3"));
        foreach (string container in containers)
        {
            Assert.Equal("11.0.0.2 10.1.0.1", await _lab.ProbeAsync(container, "11.0.0.2 11.0.0.3 10.1.0.1"));
        }

        await _lab.RestartEngineAsync();
        await UntilOpenAsync(Mesh);

        // Private clients are allowed, which shows that every port is served again.
        await UntilOpenAsync(Ports, from: "10.1.0.1");
        Assert.Equal(Mesh, await FindOpenAsync(Ports));
    }

    [Fact]
    public async Task DockerUser_RulesOnOriginalPortsAndAcceptAll_NeverWeakenIsolation()
    {
        foreach (string port in (string[])[Mesh, HostMode])
        {
            await _lab.ShellAsync($"iptables -F DOCKER-USER; iptables -A DOCKER-USER -p tcp -m conntrack --ctorigdstport {port} -j REJECT");
            Assert.Equal(Ports.Split(' ').Except([port]), (await FindOpenAsync(Ports)).Split(' '));
        }

        // A neighbor must not get around a rule on the host's address by using the address behind it.
        await _lab.ShellAsync("iptables -F DOCKER-USER");
        string uplink = await _lab.ShellAsync($"iptables -t nat -S | grep -m 1 -- '--dport {Mesh} ' | awk '{{print $NF}}'");
        Assert.Equal(Mesh, await FindOpenAsync(Mesh));
        Assert.Equal("", await FindOpenAsync(Mesh, to: uplink));

        string box = await StartSandboxAsync();

        // Leave only the node's own isolation: the operator accepts everything first, and the engine's rules in the raw table are gone.
        await _lab.ShellAsync("iptables -I DOCKER-USER -j ACCEPT; iptables -I FORWARD -j DOCKER-USER; iptables -t raw -F");
        const string Forbidden = "10.1.0.1 169.254.169.254 11.1.0.2";
        Assert.Equal(Mesh, await FindOpenAsync(Mesh, to: uplink));
        Assert.Equal(Forbidden, await _lab.ProbeAsync("plain", Forbidden));
        Assert.Equal("11.0.0.2", await _lab.ProbeAsync(box, $"11.0.0.2 {Forbidden}"));
        Assert.Equal("", await _lab.ProbeAsync("plain", (await _lab.GetAddressesAsync(box)).Split(' ')[0]));
        Assert.Equal("", await _lab.ProbeAsync(await _lab.FindAsync("closed"), "11.0.0.2"));
    }

    private static ServiceBuilder Web(string name) =>
        ServiceBuilder.Replicated(name).Image(PrivateEngine.Image).Container(static c => c.Command("web"));

    private async Task<string> StartSandboxAsync()
    {
        ContainerSandboxBuilder server = Sandbox.Image(PrivateEngine.Image).Command("httpd", "-f", "-p", "8080").ReadyOnPort(8080);
        Sandbox sandbox = await _client.Sandboxes.GetOrCreateAsync("box", server.AllowInternet(), Cancel);
        return await _lab.FindAsync(sandbox.TaskId);
    }

    private Task<string> FindOpenAsync(string ports, string from = "11.0.0.2", string to = "11.0.0.1") =>
        _lab.ShellAsync(
            $"for p in {ports}; do $outside curl -sf --noproxy '*' --interface {from} -m 3 -o /dev/null http://{to}:$p && echo $p & done"
                + " | sort | xargs"
        );

    private Task UntilOpenAsync(string ports, string from = "11.0.0.2") =>
        Eventually.TrueAsync(
            $"{ports} answer {from}",
            async () => await FindOpenAsync(ports, from) == ports,
            async () => $"open: {await FindOpenAsync(ports, from)}\n{await _lab.ShellAsync("docker ps -a; iptables -S | grep -v ufw")}"
        );
}
