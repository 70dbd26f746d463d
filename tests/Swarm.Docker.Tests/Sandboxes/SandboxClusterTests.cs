// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net.WebSockets;
using Swarm.Client;
using static Swarm.Docker.Tests.Sandboxes.LabHosts;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Three application processes, each a manager with its own engine.</summary>
public sealed partial class SandboxClusterTests
{
    // Echoes messages of up to 125 bytes (RFC 6455, sections 4.2.2 and 5.2).
    internal const string WebSocketServer = """
        import asyncio, base64, hashlib, re

        async def serve(reader, writer):
            try:
                key = re.search(rb"(?i)sec-websocket-key: *(\S+)", await reader.readuntil(b"\r\n\r\n"))[1]
                accept = base64.b64encode(hashlib.sha1(key + b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11").digest())
                writer.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n")
                writer.write(b"Sec-WebSocket-Accept: " + accept + b"\r\n\r\n")
                kind = 0
                while kind != 0x88:
                    kind, length, *mask = await reader.readexactly(6)
                    data = await reader.readexactly(length & 127)
                    writer.write(bytes([kind, len(data), *(b ^ mask[i % 4] for i, b in enumerate(data))]))
            except (EOFError, ConnectionError):
                pass
            writer.close()

        async def main():
            await (await asyncio.start_server(serve, "0.0.0.0", 80)).serve_forever()

        asyncio.run(main())
        """;

    private static readonly ParallelOptions Concurrency = new() { MaxDegreeOfParallelism = 12 };

    [Fact]
    public Task Runs_CallersAndLeadersKilled_AreExactStartOnceAndLeaveNothing() =>
        SandboxLab.RunAsync(
            static async lab =>
            {
                // Every eleventh run has no ID, which leaves 500 that have one. Abandoned runs expire during the rounds without kills.
                const int Rounds = 10;
                const int RunsPerRound = 55;
                const int Kills = 6;
                ApplicationProcess[] hosts = await StartHostsAsync(lab);
                var load = new RunLoad(lab, hosts);
                for (int round = 0; round < Rounds; round++)
                {
                    int first = round * RunsPerRound;
                    Task runs = Parallel.ForAsync(first, first + RunsPerRound, Concurrency, async (number, _) =>
                        await load.RunAsync(number, hasId: number % 11 != 0, caller: number)
                    );
                    await Task.WhenAll(runs, round < Kills ? KillCallerAsync(round) : Task.CompletedTask);
                }

                await load.ReattachAndRemoveAsync();
                load.Verify();
                await lab.WaitForNoLeftoversAsync(hosts[0].Client);

                // An abandoned run could have started again while it was waiting to expire.
                load.Verify();

                async Task KillCallerAsync(int round)
                {
                    int victim = (await FindLeaderAsync(hosts) + (round % 2)) % hosts.Length;

                    // These two are certain to lose their caller while running. The others are hit at arbitrary points.
                    int number = 1000 + (2 * round);
                    string gate = $"killed-{round}";
                    Task held = Task.WhenAll(
                        load.RunAsync(number, hasId: true, victim, gate),
                        load.RunAsync(number + 1, hasId: false, victim, gate)
                    );
                    await Eventually.TrueAsync(() =>
                        held.IsCompleted || (load.CountStarts(number) > 0 && load.CountStarts(number + 1) > 0)
                    );
                    await hosts[victim].KillAsync();
                    lab.Mark(gate);
                    await FindLeaderAsync(hosts);
                    await hosts[victim].StartAsync();
                    await WaitForManagersAsync(hosts);
                    await held;
                }
            },
            TestLimits.LongRun
        );

    [Fact]
    public Task NamedVolume_IsFollowedAcrossEngines_UntilItIsRemoved() =>
        SandboxLab.RunAsync(static async lab =>
        {
            ApplicationProcess[] hosts = await StartHostsAsync(lab);
            SwarmClient swarm = hosts[0].Client;
            ContainerSandboxBuilder plain = Sandbox.Image(SandboxLab.Image);
            ContainerSandboxBuilder home = plain.Container(c => c.Volume("home", "/home"));
            ContainerRunBuilder reader = RunBuilder.Image(SandboxLab.Image).Container(c => c.Volume("home", "/home", readOnly: true));
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("ana", home);
            await box.Files.WriteAsync("/home/thesis", "three years of work");
            await box.RemoveAsync();

            // The volume's node becomes the busiest.
            Sandbox other = await swarm.Sandboxes.GetOrCreateAsync("bob", plain.Constraint($"node.id=={box.NodeId}"));
            Assert.Equal("three years of work", (await swarm.RunAsync(reader.Command("cat", "/home/thesis"))).StandardOutput.Text);
            box = await hosts[1].Client.Sandboxes.GetOrCreateAsync("ana", home);
            Assert.Equal("three years of work", await box.Files.ReadTextAsync("/home/thesis"));
            var inUse = await Assert.ThrowsAsync<Core.SwarmException>(() => swarm.Volumes.RemoveLocalAsync("home"));
            Assert.Equal(Core.SwarmErrorCode.FailedPrecondition, inUse.Code);

            await box.RemoveAsync();
            Assert.True(await hosts[2].Client.Volumes.RemoveLocalAsync("home"));
            Assert.DoesNotContain("volume home", await lab.ListEngineObjectsAsync(), StringComparison.Ordinal);
            box = await swarm.Sandboxes.GetOrCreateAsync("ana", home);
            Assert.Null(await box.Files.GetInfoAsync("/home/thesis"));

            await Task.WhenAll(box.RemoveAsync(), other.RemoveAsync());
            Assert.True(await swarm.Volumes.RemoveLocalAsync("home"));
            await lab.WaitForNoLeftoversAsync(swarm);
        });

    [Fact]
    [Needs("/usr/bin/python3")]
    public Task Proxy_500WebSocketsToAnotherHost_SurviveAnElection() =>
        SandboxLab.RunAsync(static async lab =>
        {
            ApplicationProcess[] hosts = await StartHostsAsync(lab);
            int leader = await FindLeaderAsync(hosts);
            ApplicationProcess proxy = hosts[(leader + 1) % hosts.Length];
            ContainerSandboxBuilder server = Sandbox
                .Image(SandboxLab.Image)
                .Command("/usr/bin/python3", "-c", WebSocketServer)
                .Configure(task => task.Constraint($"node.hostname=={hosts[(leader + 2) % hosts.Length].Name}"))
                .ReadyOnPort(80);

            // There is no registry, so the container borrows this machine's Python.
            string[] directories = ["/usr", "/lib", "/lib64"];
            foreach (string directory in directories.Where(Directory.Exists))
            {
                server = server.Container(c => c.Bind(directory, directory, readOnly: true));
            }

            Sandbox sandbox = await proxy.Client.Sandboxes.GetOrCreateAsync("echo", server);
            ClientWebSocket[] sockets = [.. Enumerable.Range(0, 500).Select(static _ => CreateSocket())];
            var address = new Uri($"ws://{proxy.WebAddress}/echo/socket");
            try
            {
                await Parallel.ForEachAsync(sockets, Concurrency, async (socket, token) => await socket.ConnectAsync(address, token));
                await Task.WhenAll(sockets.Select(EchoAsync));
                Assert.Equal(leader, await FindLeaderAsync(hosts));

                await hosts[leader].KillAsync();
                await Task.WhenAll(sockets.Select(EchoAsync));
                await FindLeaderAsync(hosts);

                using ClientWebSocket late = CreateSocket();
                await late.ConnectAsync(address, CancellationToken.None);
                await Task.WhenAll(sockets.Append(late).Select(EchoAsync));
                await Task.WhenAll(
                    sockets.Select(static s => s.CloseAsync(WebSocketCloseStatus.NormalClosure, null, CancellationToken.None))
                );
            }
            catch (WebSocketException e)
            {
                Assert.Fail($"Sockets: {string.Join(", ", sockets.CountBy(static s => s.State))}. The proxy is {proxy.Name}.\n{e}");
            }
            finally
            {
                Array.ForEach(sockets, static socket => socket.Dispose());
            }

            await sandbox.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(proxy.Client);
        });

    internal static ClientWebSocket CreateSocket() => new() { Options = { Proxy = null } };

    internal static async Task EchoAsync(ClientWebSocket socket, int number)
    {
        byte[] sent = SandboxLab.RandomBytes(100, seed: number);
        byte[] received = new byte[sent.Length];
        await using var stream = WebSocketStream.Create(socket, WebSocketMessageType.Binary, ownsWebSocket: false);
        await stream.WriteAsync(sent);
        await stream.ReadExactlyAsync(received);
        Assert.Equal(sent, received);
    }

    /// <summary>Starts numbered runs, and records every wrong result instead of stopping at the first.</summary>
    private sealed class RunLoad(SandboxLab lab, ApplicationProcess[] hosts)
    {
        private readonly ConcurrentDictionary<int, (bool HasId, string? Gate, bool IsAbandoned)> _runs = new();
        private readonly ConcurrentDictionary<int, string> _problems = new();
        private readonly ConcurrentDictionary<int, bool> _interrupted = new();

        public long CountStarts(int number) => lab.CountMarks($"run-{number}");

        public async Task RunAsync(int number, bool hasId, int caller, string? gate = null)
        {
            byte[] input = SandboxLab.RandomBytes(1 + (number * 37), seed: number);
            string wait = gate is null ? ":" : $"until [ -e /shared/{gate} ]; do sleep 0.1; done";
            string script = $"echo >>/shared/run-{number}; cat; {wait}; tee /data/out </in >&2; exit {number % 5}";
            RunResult? result;
            do
            {
                ApplicationProcess host = hosts.Concat(hosts).Skip(caller % hosts.Length).First(static h => h.IsRunning);
                result = await host.RunAsync(hasId ? IdOf(number) : null, script, input);
            } while (result is null && hasId);

            // Docker cannot resume standard input, so a node that is killed while writing it reports the run as lost.
            if (result is { Outcome: RunOutcome.NodeLost } && result.Message.Contains("all of its input", StringComparison.Ordinal))
            {
                _interrupted.TryAdd(number, true);
                result = null;
            }

            _runs[number] = (hasId, gate, result is null);
            if (result is not null && !IsExact(result, number % 5, input))
            {
                string expected = $"code {number % 5} and {input.Length} bytes";
                _problems.TryAdd(number, $"at {TimeProvider.System.GetUtcNow():HH:mm:ss.fff}, expected {expected}: {result.Describe()}");
            }
        }

        public Task ReattachAndRemoveAsync() =>
            Parallel.ForEachAsync(_runs.Where(static run => run.Value.HasId).ToList(), Concurrency, async (run, token) =>
            {
                if (run.Key % 5 == 0)
                {
                    await RunAsync(run.Key, hasId: true, caller: run.Key + 1, run.Value.Gate);
                }

                await hosts[0].Client.Sandboxes.RemoveAsync(IdOf(run.Key), token);
            });

        public void Verify()
        {
            string[] problems =
            [
                .. from run in _runs
                let starts = CountStarts(run.Key)
                where starts > 1 || (starts == 0 && !run.Value.IsAbandoned) || _problems.ContainsKey(run.Key)
                orderby run.Key
                select $"run-{run.Key} (has an ID: {run.Value.HasId}) started {starts} times; {_problems.GetValueOrDefault(run.Key)}",
            ];
            Assert.True(
                problems.Length == 0,
                $"{problems.Length} of {_runs.Count} runs are wrong:\n{string.Join('\n', problems.Take(20))}"
            );
            Assert.InRange(_interrupted.Count, 0, _runs.Count / 50);
            File.WriteAllLines(TestLogFiles.PathOf("interrupted-starts"), _interrupted.Keys.Select(static number => $"run-{number}"));
        }

        private static string IdOf(int number) => $"run-{number}";

        private static bool IsExact(RunResult result, int code, byte[] input) =>
            result.Outcome == RunOutcome.Exited
            && result.ExitCode == code
            && result.StandardOutput.IsExactly(input)
            && result.StandardError.IsExactly(input)
            && result.HasFile("/data/out", input);
    }
}
