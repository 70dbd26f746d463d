// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Three application processes, each a manager with its own engine.</summary>
internal static class LabHosts
{
    public const string Nobody = "65534";

    public static string[] AsNobody { get; } = ["setpriv", "--reuid", Nobody, "--regid", Nobody, "--clear-groups", "--no-new-privs"];

    /// <param name="engine">Changes the options of the engine with an index.</param>
    /// <param name="configure">Changes a host before it starts.</param>
    public static async Task<ApplicationProcess[]> StartHostsAsync(
        SandboxLab lab,
        string prefix = "host",
        bool isRoot = true,
        Action<int, PrivateEngineOptions>? engine = null,
        Action<ApplicationProcess>? configure = null,
        int count = 3
    )
    {
        string[] peers = [.. Enumerable.Range(0, count).Select(static _ => $"127.0.0.1:{TestPorts.Take()}")];
        string secret = RandomNumberGenerator.GetHexString(64);
        var hosts = new ApplicationProcess[peers.Length];
        for (int i = 0; i < hosts.Length; i++)
        {
            string name = $"{prefix}-{i}";
            var options = new PrivateEngineOptions { Name = name };
            engine?.Invoke(i, options);
            hosts[i] = lab.Add(new ApplicationProcess(lab, name, await lab.StartEngineAsync(options)));
            hosts[i].Variables["Swarm__Addresses__Listen"] = peers[i];
            if (count > 1)
            {
                hosts[i].Variables["Swarm__Peers"] = string.Join(',', peers);
                hosts[i].Variables["Swarm__Secret"] = secret;
                hosts[i].Variables["Swarm__Cluster__Managers"] = $"{count}";
            }

            configure?.Invoke(hosts[i]);
            if (!isRoot)
            {
                await ChangeOwnerAsync(Nobody, hosts[i].Home);
                await ChangeOwnerAsync(Nobody, hosts[i].Engine.Endpoint.AbsolutePath);
            }
        }

        await Task.WhenAll(hosts.Select(host => host.StartAsync(isRoot ? [] : AsNobody)));
        await WaitForManagersAsync(hosts);
        return hosts;
    }

    public static async Task WaitForManagersAsync(ApplicationProcess[] hosts)
    {
        foreach (ApplicationProcess host in hosts)
        {
            await Eventually.TrueAsync($"{host.Name} sees three voters", async () => await host.GetAsync<int>("voters") == hosts.Length);
        }
    }

    /// <summary>Waits until a running host is the leader, and returns its index.</summary>
    public static async Task<int> FindLeaderAsync(ApplicationProcess[] hosts)
    {
        int leader = -1;
        await Eventually.TrueAsync("a leader is elected", async () =>
        {
            leader = (leader + 1) % hosts.Length;
            return hosts[leader].IsRunning && await hosts[leader].GetAsync<bool>("leader");
        });
        return leader;
    }

    public static async Task ChangeOwnerAsync(string user, string path) =>
        (await Tool.RunProgramAsync("chown", null, "-R", user, path)).Succeeded();
}
