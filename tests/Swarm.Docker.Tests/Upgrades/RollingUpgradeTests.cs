// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Upgrades;

/// <summary>Upgrades an application from each released commit, one host at a time, while jobs run and workspaces are in use.</summary>
[Needs("git")]
public sealed class RollingUpgradeTests
{
    private const int Workspaces = 6;
    private const int JobsPerStep = 30;

    [Theory]
    [MemberData(nameof(UpgradeHost.Commits), MemberType = typeof(UpgradeHost))]
    public async Task ThreeHosts_UpgradedOneByOne_KeepTheirJobsAndWorkspaces(string commit)
    {
        string released = await Baselines.BuildAsync(UpgradeHost.Project, commit);
        using var home = new TemporaryDirectory();
        await using PrivateEngine firstEngine = await PrivateEngine.StartAsync();
        await using PrivateEngine secondEngine = await PrivateEngine.StartAsync();
        await using PrivateEngine thirdEngine = await PrivateEngine.StartAsync();
        string[] peers = [.. Enumerable.Range(0, 3).Select(static _ => $"127.0.0.1:{TestPorts.Take()}")];
        await using UpgradeHost first = CreateHost(0, firstEngine);
        await using UpgradeHost second = CreateHost(1, secondEngine);
        await using UpgradeHost third = CreateHost(2, thirdEngine);
        UpgradeHost[] hosts = [first, second, third];
        Array.ForEach(hosts, host => host.Run(released));
        await Task.WhenAll(hosts.Select(static host => host.WaitUntilReadyAsync()));
        await first.CallAsync("import");
        await UseWorkspacesAsync(step: 0);

        List<string> accepted = [];
        for (int step = 1; step <= hosts.Length; step++)
        {
            Task upgrade = UpgradeAsync(hosts[step - 1]);
            for (int job = 0; job < JobsPerStep || !upgrade.IsCompleted; job++)
            {
                await hosts[step % hosts.Length].CallAsync($"mail/{step}-{job}");
                accepted.Add($"mail {step}-{job}");
            }

            await upgrade;
            await UseWorkspacesAsync(step);
        }

        // Each host has stopped once, so the import has been interrupted, and has continued from its checkpoint.
        await first.WaitForWorkAsync([.. accepted, "import ++"]);

        UpgradeHost CreateHost(int index, PrivateEngine engine) =>
            new(
                $"app-{index}",
                home,
                engine,
                "--Work=true",
                $"--Swarm:Peers={string.Join(',', peers)}",
                $"--Swarm:Addresses:Listen={peers[index]}",
                "--Swarm:Secret=the secret of the rolling upgrade test"
            );

        static async Task UpgradeAsync(UpgradeHost host)
        {
            await host.StopAsync();
            host.Run(UpgradeHost.Current);
            await host.WaitUntilReadyAsync();
        }

        // Half of the workspaces are running during each upgrade, and the others are suspended. Old and new hosts both call them.
        async Task UseWorkspacesAsync(int step)
        {
            string lines = string.Concat(Enumerable.Range(0, step + 1).Select(static i => $"{i}\n"));
            for (int box = 0; box < Workspaces; box++)
            {
                string script = $"echo {step} | tee -a notes >>/home/notes; cat notes /home/notes";
                string output = await hosts[box % hosts.Length].UseWorkspaceAsync($"box-{box}", script, suspend: (box + step) % 2 == 0);
                Assert.Matches($"^{lines}{lines}(never )?expires$", output);
            }
        }
    }
}
