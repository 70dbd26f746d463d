// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;
using VolumeResponse = Docker.DotNet.Models.VolumeResponse;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Runs the conformance scenario through a proxy that disturbs one request to a real engine.</summary>
public sealed class EngineFaultTests
{
    private const string EgressStep = "egress";
    private const string UsageStep = "usage";
    private const string ContainerStart = "POST /containers/{id}/start";
    private const string Attach = "POST /containers/{id}/attach";
    private const int Parallelism = 8;

    private static readonly TimeSpan CaseLimit = TimeSpan.FromSeconds(150);

    // These requests carry a stream that cannot be repeated, so the step may fail. It must survive any other fault.
    private static readonly string[] Unrepeatable = [Attach, "GET /containers/{id}/stats"];

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task Scenario_StartsAndStreamsAreDisturbed_EndsWithoutRepeatsOrLeftovers() =>
        RunAsync(static async lab =>
            await RunCasesAsync(
                lab,
                await lab.StartEngineAsync(),
                [
                    new("run", ContainerStart, 0, ProxyFault.DropResponse),
                    new("exec", Attach, 0, ProxyFault.DropResponse),
                    new("files", Attach, 0, ProxyFault.Hang),
                ]
            )
        );

    // Set SWARM_FAULTS to part of a case's name, such as "/exec/" or "Hang", to run only those cases.
    [Fact]
    public Task Scenario_EveryKindOfRequestIsDisturbed_EndsWithoutRepeatsOrLeftovers() =>
        RunAsync(
            static async lab =>
            {
                PrivateEngine engine = await lab.StartEngineAsync();
                string[] filters = (Environment.GetEnvironmentVariable("SWARM_FAULTS") ?? "").Split(',');
                IEnumerable<FaultCase> cases =
                    from place in await DiscoverAsync(lab, engine)
                    from fault in Enum.GetValues<ProxyFault>()

                    // While a program is running, stalled output looks like silence. These steps would wait for it.
                    let isAwaited = place is (_, "GET /containers/{id}/logs", _) or ("restart", "POST /containers/{id}/attach", _)
                    where !(isAwaited && fault == ProxyFault.Stall)
                    let test = new FaultCase(place.Step, place.Kind, place.Skip, fault)
                    where filters.Any(filter => test.ToString().Contains(filter, StringComparison.Ordinal))
                    select test;

                await RunCasesAsync(lab, engine, [.. cases]);
            },
            TestLimits.LongRun
        );

    [Fact]
    public Task Run_GuestUploadOrConnectionIsDisturbed_RunsOnce() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            foreach (ProxyFault fault in Enum.GetValues<ProxyFault>())
            {
                await using var app = new ProxiedApplication(lab, engine);
                foreach (VolumeResponse guest in (await app.Docker.Volumes.ListAsync(CancellationToken.None)).Volumes!)
                {
                    await app.Docker.Volumes.RemoveAsync(guest.Name);
                }

                Task[] hits = [app.Proxy.Inject("PUT /containers/{id}/archive", fault), app.Proxy.Inject(Attach, fault)];
                await app.StartAsync();

                RunResult result = await app.Client.RunAsync(lab.Shell($"echo >>/shared/{fault}; cat /in -").File("/in", "a").Input("b"));

                result.ExpectExit(0, "ab");
                Assert.All(hits, static hit => Assert.True(hit.IsCompleted));
                Assert.Equal(1, lab.CountMarks($"{fault}"));
                await app.WaitForNoLeftoversAsync();
            }
        });

    [Theory]
    [Needs("podman")]
    [InlineData(null)]
    [InlineData("root")]
    public Task Run_StartArrivesAfterItsRetryHasFinished_RunsOnce(string? podman) =>
        RunAsync(async lab =>
        {
            ProxiedApplication app = await DropFirstAsync(lab, ContainerStart, podman);
            ContainerRunBuilder run = lab.Shell("echo >>/shared/run; cat /in").File("/in", "data");

            // With an ID, the container outlives the call.
            RunResult result = await app.Client.RunAsync(run, new RunOptions { Id = "run" });

            result.ExpectExit(0, "data");
            Assert.Equal(304, await app.Proxy.DeliverLateAsync());
            Assert.Equal(1, lab.CountMarks("run"));
        });

    [Fact]
    public Task Run_StartArrivesAfterANodeRestart_RunsOnce() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await DropFirstAsync(lab, ContainerStart);
            var starting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            app.Proxy.BeforeRequest = request =>
            {
                bool isHeld = starting.Task.IsCompleted;
                if (request.Kind == ContainerStart)
                {
                    starting.TrySetResult();
                }

                return isHeld ? stopped.Task : Task.CompletedTask;
            };
            ContainerRunBuilder run = lab.Shell("echo >>/shared/run; cat /in").File("/in", "data");
            using var caller = new CancellationTokenSource();
            Task<RunResult> first = app.Client.RunAsync(run, new RunOptions { Id = "run" }, caller.Token);
            await starting.Task;
            await caller.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
            await app.StopAsync();
            stopped.SetResult();
            await app.StartAsync();

            (await app.Client.RunAsync(run, new RunOptions { Id = "run" })).ExpectExit(0, "data");

            Assert.Equal(304, await app.Proxy.DeliverLateAsync());
            Assert.Equal(1, lab.CountMarks("run"));
        });

    [Fact]
    public Task Run_NoStartRequestArrives_FailsToStart() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = lab.Add(new ProxiedApplication(lab, await lab.StartEngineAsync()));
            Task dropped = app.Proxy.Inject(ContainerStart, ProxyFault.DropRequest, count: int.MaxValue);
            await app.StartAsync();

            RunResult result = await app.Client.RunAsync(lab.Shell("true").StartTimeout(TimeSpan.FromSeconds(10)));

            result.Expect(r => r.Outcome == RunOutcome.FailedToStart && dropped.IsCompleted);
            await app.WaitForNoLeftoversAsync();
        });

    [Fact]
    public Task Run_IsRemovedWhileItsCreateRequestIsDelayed_LeavesNoContainer() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = lab.Add(new ProxiedApplication(lab, await lab.StartEngineAsync()));
            _ = app.Proxy.Inject("POST /containers/create", ProxyFault.Hang);
            var creating = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            app.Proxy.BeforeRequest = async request =>
            {
                if (request.Kind == "POST /containers/create")
                {
                    int lookups = app.Proxy.Count("GET /containers/{id}/json");
                    creating.SetResult();

                    // The node looks for the container to stop it, to report its status and to remove it.
                    await Eventually.TrueAsync(() => app.Proxy.Count("GET /containers/{id}/json") >= lookups + 3);
                }
            };
            await app.StartAsync();
            Task<RunResult> run = app.Client.RunAsync(lab.Shell("true"), new RunOptions { Id = "run" });
            await creating.Task;

            await app.Client.Sandboxes.RemoveAsync("run");

            (await run).Expect(static r => r.Outcome == RunOutcome.Canceled);
            await Eventually.TrueAsync(() => app.Proxy.Count("DELETE /containers/{id}") > 0);
            await app.WaitForNoLeftoversAsync();
        });

    [Fact]
    public Task Service_ResponseToItsRemovalIsLost_KeepsOnlyTheVolumeWithFiles() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = lab.Add(new ProxiedApplication(lab, await lab.StartEngineAsync()));
            await app.StartAsync();
            const string script = "echo >/data/file; echo >>/shared/started; trap exit TERM; sleep 200 & wait";
            await app.Client.Services.CreateAsync(
                ServiceBuilder
                    .Replicated("db")
                    .Image(SandboxLab.Image)
                    .Container(c => c.Command("sh", "-c", script).Bind(lab.Shared, "/shared").Mount("type=volume,target=/empty"))
            );
            await Eventually.TrueAsync(() => lab.CountMarks("started") > 0);
            Task lost = app.Proxy.Inject("DELETE /containers/{id}", ProxyFault.DropResponse);

            await app.Client.Services.RemoveAsync("db");

            await lost;
            await Eventually.TrueAsync("one volume is left", async () =>
                (await app.Docker.Volumes.ListAsync(CancellationToken.None)).Volumes!.Count(static v =>
                    !v.Name.StartsWith("swarm-guest-", StringComparison.Ordinal)
                ) == 1
            );
        });

    private static async Task<ProxiedApplication> DropFirstAsync(SandboxLab lab, string kind, string? podman = null)
    {
        ProxiedApplication app = lab.Add(new ProxiedApplication(lab, await lab.StartEngineAsync(new() { Podman = podman })));
        _ = app.Proxy.Inject(kind, ProxyFault.DropRequest);
        await app.StartAsync();
        return app;
    }

    // Finds the kinds of request in an undisturbed pass, and picks the first, middle and last use of each.
    private static async Task<List<(string Step, string Kind, int Skip)>> DiscoverAsync(SandboxLab lab, PrivateEngine engine)
    {
        // The first run on an engine also uploads the guest, which has its own test.
        await RecordAsync("run");
        string[] steps = [.. Scenario.Steps, UsageStep, EgressStep];
        List<(string Step, string Kind, int Skip)>[] uses = await Task.WhenAll(steps.Select(RecordAsync));
        return
        [
            .. uses.SelectMany(static use => use)
                .GroupBy(static use => use.Kind)
                .SelectMany(static kind => new[] { kind.First(), kind.ElementAt(kind.Count() / 2), kind.Last() }.Distinct()),
        ];

        async Task<List<(string Step, string Kind, int Skip)>> RecordAsync(string step)
        {
            await using var app = new ProxiedApplication(lab, engine, isBesideEngine: step == EgressStep);
            await app.StartAsync();
            await RunStepAsync(lab, app, engine, step);
            await app.WaitForNoLeftoversAsync();

            // Starting a process for each case is slow, so the egress step covers only its networks.
            return
            [
                .. app
                    .Proxy.Forwarded.Where(request => step != EgressStep || request.Path.StartsWith("/networks", StringComparison.Ordinal))
                    .GroupBy(static request => request.Kind)
                    .SelectMany(kind => kind.Select((_, skip) => (step, kind.Key, skip))),
            ];
        }
    }

    private static async Task RunCasesAsync(SandboxLab lab, PrivateEngine engine, FaultCase[] cases)
    {
        var failures = new ConcurrentQueue<string>();
        var applied = new ConcurrentQueue<FaultCase>();
        await Parallel.ForEachAsync(cases, new ParallelOptions { MaxDegreeOfParallelism = Parallelism }, async (test, _) =>
        {
            await using var app = new ProxiedApplication(lab, engine, isBesideEngine: test.Step == EgressStep);
            Task hit = app.Proxy.Inject(test.Kind, test.Fault, skip: test.Skip);
            var watch = Stopwatch.StartNew();
            string outcome;
            try
            {
                outcome = await RunCaseAsync(app, test).WaitAsync(CaseLimit, CancellationToken.None);
            }
            catch (Exception e)
            {
                outcome = $"FAILED: {e.Message}";
                string left = await TryReadAsync(async () => string.Join('\n', await app.ListLeftoversAsync()));
                failures.Enqueue($"{test}: {e}\nLeft:\n{left}\n{await app.DescribeAsync()}");
            }

            // The number of polls varies, so a later use may not occur again.
            if (hit.IsCompleted)
            {
                applied.Enqueue(test);
                TestContext.Current.TestOutputHelper?.WriteLine($"{test}, {watch.Elapsed.TotalSeconds:0} s: {outcome.Split('\n')[0]}");
            }
        });

        Assert.True(failures.IsEmpty, $"{failures.Count} of {cases.Length} cases failed:\n\n{string.Join("\n\n", failures)}");
        Assert.Empty(cases.Select(static c => (c.Kind, c.Fault)).Except(applied.Select(static c => (c.Kind, c.Fault))));
        Assert.All(Directory.GetFiles(lab.Shared, "started-*"), static marks => Assert.Equal(1, new FileInfo(marks).Length));
        Assert.Equal("", await lab.ListEngineObjectsAsync());

        async Task<string> RunCaseAsync(ProxiedApplication app, FaultCase test)
        {
            string outcome = "passed";
            await app.StartAsync();
            try
            {
                await RunStepAsync(lab, app, engine, test.Step);
            }
            catch (Exception e) when (Unrepeatable.Contains(test.Kind) && e is not (TimeoutException or OperationCanceledException))
            {
                outcome = $"ended with {e.GetType().Name}: {e.Message}";
            }

            await app.WaitForNoLeftoversAsync();
            return outcome;
        }
    }

    private static async Task RunStepAsync(SandboxLab lab, ProxiedApplication app, PrivateEngine engine, string step)
    {
        if (step == EgressStep)
        {
            ContainerRunBuilder run = lab.Shell($"echo >>/shared/started-{app.Name}; printf done").AllowEgress("192.0.2.1/32");
            (await app.Client.RunAsync(run)).ExpectExit(0, "done");
        }
        else if (step == UsageStep)
        {
            Sandbox sandbox = await app.Client.Sandboxes.GetOrCreateAsync(step, lab.Box("exec idle"));
            try
            {
                Assert.InRange((await sandbox.GetUsageAsync()).MemoryBytes, 1, long.MaxValue);
            }
            finally
            {
                await sandbox.RemoveAsync();
            }
        }
        else
        {
            await new Scenario(lab, app, engine).RunAsync(step);
        }
    }

    private sealed record FaultCase(string Step, string Kind, int Skip, ProxyFault Fault)
    {
        public override string ToString() => $"{Fault} {Kind} #{Skip + 1} in {Step}";
    }
}
