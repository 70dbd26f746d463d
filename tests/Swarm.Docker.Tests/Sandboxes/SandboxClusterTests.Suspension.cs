// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using static Swarm.Docker.Tests.Sandboxes.LabHosts;

namespace Swarm.Docker.Tests.Sandboxes;

public sealed partial class SandboxClusterTests
{
    /// <summary>Set <c>SWARM_SUSPENSIONS</c> to 300 for the full size.</summary>
    [Fact]
    public Task Suspensions_CallersLeadersAndEnginesKilled_LoseNoFileAndNeverRunTwice() =>
        SandboxLab.RunAsync(
            static async lab =>
            {
                const int Sandboxes = 6;
                const int CyclesPerRound = 3;
                int rounds = (int)Math.Ceiling(SuspensionTests.GetCount("SWARM_SUSPENSIONS", 54) / (double)(Sandboxes * CyclesPerRound));
                ApplicationProcess[] hosts = await StartHostsAsync(lab);
                Workspace[] workspaces = [.. Enumerable.Range(0, Sandboxes).Select(number => new Workspace(lab, hosts, number))];
                await Task.WhenAll(workspaces.Select(static workspace => workspace.CreateAsync()));
                for (int round = 0; round < rounds; round++)
                {
                    // The kill comes when one sandbox has finished a cycle, and finds the others at arbitrary points.
                    int before = workspaces.Sum(static workspace => workspace.Cycles);
                    Task cycles = Task.WhenAll(workspaces.Select(static workspace => workspace.CycleAsync(CyclesPerRound)));
                    await Eventually.TrueAsync(() => cycles.IsCompleted || workspaces.Sum(static workspace => workspace.Cycles) > before);
                    await KillAsync(round);
                    await cycles;
                }

                await Task.WhenAll(workspaces.Select(static workspace => workspace.VerifyAndRemoveAsync()));
                await lab.WaitForNoLeftoversAsync(hosts[0].Client);

                async Task KillAsync(int round)
                {
                    if (round % 3 == 2)
                    {
                        await hosts[round / 3 % hosts.Length].Engine.KillAsync();
                        await hosts[round / 3 % hosts.Length].Engine.RestartAsync();
                        return;
                    }

                    ApplicationProcess victim = hosts[(await FindLeaderAsync(hosts) + (round % 3)) % hosts.Length];
                    await victim.KillAsync();
                    await FindLeaderAsync(hosts);
                    await victim.StartAsync();
                    await WaitForManagersAsync(hosts);
                }
            },
            TestLimits.LongRun
        );

    /// <summary>Uses one sandbox through each host in turn, and remembers which files were acknowledged.</summary>
    private sealed class Workspace(SandboxLab lab, ApplicationProcess[] hosts, int number)
    {
        private readonly List<string> _files = [];
        private int _calls;
        private int _cycles;

        public int Cycles => Volatile.Read(ref _cycles);

        private string Id => $"box-{number}";

        // The main program reads from a pipe that all hosts share. Opening it for writing succeeds at once only if another instance does.
        public Task CreateAsync() =>
            hosts[0]
                .Client.Sandboxes.GetOrCreateAsync(
                    Id,
                    lab.Box(
                            $"p=/shared/{Id}-pipe; [ -p $p ] || mkfifo $p; "
                                + $"timeout 0.05 sh -c \": >$p\" && echo >>/shared/{Id}-twice; exec sleep 9999 <>$p"
                        )
                        .Constraint($"node.hostname=={hosts[number % hosts.Length].Name}")
                        .Limit(memory: "64m")
                        .SuspendWhenIdle(TimeSpan.FromMinutes(10))
                );

        public async Task CycleAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                string name = $"{Cycles:D4}";
                await RetryAsync(box => box.Files.WriteAsync($"/files/{name}", name));
                _files.Add(name);
                await RetryAsync(box => box.ExecAsync(["sh", "-c", $"echo >>/shared/{Id}-{name}"], new() { Id = name }));
                await RetryAsync(static box => box.SuspendAsync());
                Interlocked.Increment(ref _cycles);
            }
        }

        public async Task VerifyAndRemoveAsync()
        {
            await RetryAsync(async box =>
            {
                Assert.Equal(string.Concat(_files), (await box.ExecAsync(["sh", "-c", "cat /files/*"])).StandardOutput.Text);
                Assert.InRange(box.Generation, Cycles + 1, int.MaxValue);
            });
            Assert.Equal(0, lab.CountMarks($"{Id}-twice"));
            Assert.All(_files, name => Assert.InRange(lab.CountMarks($"{Id}-{name}"), 0, 1));
            await RetryAsync(static box => box.RemoveAsync());
        }

        // An application may see an outage, but never a lost sandbox.
        private async Task RetryAsync(Func<Sandbox, Task> call)
        {
            for (int attempt = 1; ; attempt++)
            {
                ApplicationProcess host = hosts.Concat(hosts).Skip((number + _calls++) % hosts.Length).First(static h => h.IsRunning);
                try
                {
                    await call((await host.Client.Sandboxes.FindAsync(Id))!);
                    return;
                }
                catch (SwarmException e) when (e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.OutcomeUnknown && attempt < 5)
                {
                    // Try another host.
                }
            }
        }
    }
}
