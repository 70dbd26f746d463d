// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests.Traffic;

/// <summary>Sends requests through a gateway to a backend on another host, while the managers come and go.</summary>
[Needs(TestMachine.Root, "iptables")]
public sealed class SiteTrafficTests : IAsyncDisposable
{
    private const int Clients = 2;

    private readonly SiteCluster _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task OnlyManager_StopsOrIsKilled_NothingFails() => RestartManagersAsync(1);

    [Fact]
    public Task EachOfThreeManagers_StopsOrIsKilled_NothingFails() => RestartManagersAsync(3);

    [Fact]
    public async Task WithoutManagers_GatewayAndBackendRestart_AndTheSiteReturns()
    {
        await _site.StartAsync(managers: 1);
        Assert.Equal(0, await _site["gateway"].StopAsync());
        await _site["manager-1"].KillAsync();
        await _site["backend"].KillAsync();

        _site.Start("gateway");
        _site.Start("backend");

        await _site.WaitUntilAsync("the site answers", _site.Load.TryAsync);
    }

    [Fact]
    public async Task BackendsNode_IsPromoted_ItsConnectionsStayOpen_AndItNeedsNoOtherManager()
    {
        await _site.StartAsync(managers: 1);
        Func<Task> echo = await _site.OpenWebSocketAsync();

        (await _site.CtlAsync("node", "promote", "backend")).Succeeded();
        await _site.WaitForNodeAsync("backend", "REACHABLE");
        await echo();

        (await _site.CtlAsync("node", "demote", "backend")).Succeeded();
        await _site.WaitUntilAsync("it is a worker again", () =>
            Task.FromResult(_site["backend"].Output.Split("running as Manager")[^1].Contains("running as Worker", StringComparison.Ordinal))
        );
        await _site["manager-1"].KillAsync();
        await _site.WaitUntilAsync("the site answers", _site.Load.TryAsync);
        await echo();
    }

    [Fact]
    public async Task OnlyTheManagersPortIsOpen_TheRelayServes_DrainsAtAStop_AndIsLeftOnceThePortOpens()
    {
        await _site.SetFirewallAsync(drops: true);
        await _site.StartAsync(managers: 3);
        await WaitForLogAsync("gateway", SiteCluster.Relayed);
        _site.Load.Start(Clients);

        foreach (string manager in _site.Managers)
        {
            Assert.Equal(0, await _site[manager].StopAsync());
            await _site.Load.WaitForRequestsAsync();
            await StartManagerAsync(manager);
        }

        await _site.Load.StopAsync();
        Assert.Empty(_site.Load.Failures);

        await Task.WhenAll(_site.Managers.Select(manager => _site[manager].KillAsync()));
        await _site.WaitUntilAsync("the gateway names both failed ways", async () =>
            !await _site.Load.TryAsync() && _site["gateway"].Output.Contains("on its port 192.168.77.3:4242", StringComparison.Ordinal)
        );

        await _site.SetFirewallAsync(drops: false);
        await _site.WaitUntilAsync("the site answers", _site.Load.TryAsync);
    }

    [Fact]
    public async Task GatewayLosesItsLabel_ItsConnectionsClose_AndTheAdviceRestoresIt()
    {
        await _site.StartAsync(managers: 1);
        Func<Task> download = await _site.StartDownloadAsync();

        (await _site.CtlAsync("node", "update", "gateway", "--label-rm", "swarm.gateway")).Succeeded();
        await _site.WaitUntilAsync("requests are refused", async () =>
            !await _site.Load.TryAsync()
            && _site["gateway"].Output.Contains("NODE --label-add swarm.gateway=true", StringComparison.Ordinal)
        );
        await Assert.ThrowsAnyAsync<IOException>(download);

        (await _site.CtlAsync("node", "update", "gateway", "--label-add", "swarm.gateway=true")).Succeeded();
        await _site.WaitUntilAsync("the site answers", _site.Load.TryAsync);
    }

    [Fact]
    public async Task DirectPath_FallsSilent_TheRelayTakesOver()
    {
        await _site.StartAsync(managers: 1);

        await _site.SetFirewallAsync(drops: true);

        await _site.WaitUntilAsync("the site answers", _site.Load.TryAsync);
        _site.Load.Start(Clients);
        await WaitForLogAsync("gateway", SiteCluster.Relayed);
        await _site.Load.WaitForRequestsAsync();
        Assert.Empty(_site.Load.Failures);
    }

    [Fact]
    public async Task WorkerOnAManagersMachine_RestartsFirst_AndLeavesItsPortAlone()
    {
        await _site.StartAsync(managers: 1);
        await _site.JoinAsync("neighbor", 1, "Worker");
        await Task.WhenAll(_site["manager-1"].KillAsync(), _site["neighbor"].KillAsync());

        _site.Start("neighbor");
        await WaitForLogAsync("neighbor", "belongs to a manager on this machine");

        await StartManagerAsync("manager-1");
    }

    [Theory]
    [InlineData("manager-1", "gateway", "backend")]
    [InlineData("backend", "gateway", "manager-1")]
    [InlineData("gateway", "manager-1", "backend")]
    public async Task ClusterOfThePreviousRelease_ServesAtEachStepOfItsUpgrade(params string[] order)
    {
        string previous = await Baselines.BuildAsync("swarmd", Baselines.Commits[^1]);
        Array.ForEach(order, node => _site.Programs[node] = previous);
        await _site.StartAsync(managers: 1);

        foreach (string node in order)
        {
            await _site[node].StopAsync();
            _site.Programs.Remove(node);
            _site.Start(node);
            await _site[node].WaitForSessionAsync();
            await _site.WaitUntilAsync($"the site answers after {node} is upgraded", _site.Load.TryAsync);
            await (await _site.OpenWebSocketAsync())();
        }
    }

    // A gateway takes a quarter of the open file limit, which may be as low as 20,000.
    [Fact]
    public async Task TenThousandIdleWebSockets_ToFiveTasks_BlockNoOtherSite()
    {
        await _site.StartAsync(managers: 1);
        await _site.PublishAsync("chat", "/chat", replicas: 5);
        int[] ports = [80, 81, 82];
        foreach (int port in ports[1..])
        {
            await _site.AddGatewayAsync($"gateway-{port}", port);
            await _site.WaitForTasksAsync(port, "/chat", replicas: 5);
        }

        var echoes = new Func<Task>[10_000];
        await Parallel.ForAsync(0, echoes.Length, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (i, _) =>
            echoes[i] = await _site.OpenWebSocketAsync(ports[i % ports.Length], "/chat")
        );

        _site.Load.Start(Clients);
        await _site.Load.WaitForRequestsAsync();
        await _site.Load.StopAsync();
        Assert.Empty(_site.Load.Failures);
        await Parallel.ForEachAsync(echoes, async (echo, _) => await echo());
    }

    private async Task RestartManagersAsync(int count)
    {
        await _site.StartAsync(count);
        Func<Task> download = await _site.StartDownloadAsync();
        Func<Task> echo = await _site.OpenWebSocketAsync();
        _site.Load.Start(Clients);

        foreach (string manager in _site.Managers)
        {
            Assert.Equal(0, await _site[manager].StopAsync());
            await CheckAsync();
            await StartManagerAsync(manager);
            await CheckAsync();
        }

        await Task.WhenAll(_site.Managers.Select(manager => _site[manager].KillAsync()));
        await CheckAsync();
        await Task.WhenAll(_site.Managers.Select(StartManagerAsync));
        await CheckAsync();

        async Task CheckAsync()
        {
            await Task.WhenAll(download(), echo(), _site.Load.WaitForRequestsAsync());
            await (await _site.OpenWebSocketAsync())();
            Assert.True(_site.Load.Failures.Count == 0, $"{_site.Load.Failures.FirstOrDefault()}\n{_site.Describe()}");
        }
    }

    private Task StartManagerAsync(string name)
    {
        _site.Start(name);
        return _site[name].WaitForSessionAsync();
    }

    private Task WaitForLogAsync(string node, string words) =>
        _site.WaitUntilAsync($"{node} logs '{words}'", () => Task.FromResult(_site[node].Output.Contains(words, StringComparison.Ordinal)));
}
