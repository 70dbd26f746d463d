// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Tests.Engines;

namespace Load.RunLoad;

/// <summary>Compares runs on one embedded node with the direct calls, and warm claims with cold starts. Containers need root.</summary>
internal sealed class RunScenario(string state, int rounds, CancellationToken stop)
{
    private const string Shell = "/bin/sh";
    private const string Script = "echo hi";

    public async Task RunAsync(string part)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(rounds);
        await using PrivateEngine? engine = part == "process" ? null : await PrivateEngine.StartAsync(cancellationToken: stop);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        var node = builder.Services.AddSwarmNode(options => options.StateDirectory = Path.Combine(state, "node"));
        if (engine is null)
        {
            node.UseProcessExecutor(options =>
            {
                options.StateDirectory = Path.Combine(state, "process");
                options.CgroupDirectory = Environment.GetEnvironmentVariable("SWARM_BENCH_CGROUP");
            });
        }
        else
        {
            node.UseDockerExecutor(options => options.Endpoint = engine.Endpoint);
        }

        using IHost host = builder.Build();
        await host.StartAsync(stop);
        try
        {
            SwarmClient swarm = host.Services.GetRequiredService<SwarmClient>();
            await (
                part switch
                {
                    "process" => CompareProcessesAsync(swarm),
                    "container" => CompareContainersAsync(swarm, engine!),
                    "sandbox" => CompareSandboxesAsync(swarm, engine!),
                    _ => CompareClaimsAsync(swarm, engine!),
                }
            );
        }
        finally
        {
            await host.StopAsync(CancellationToken.None);
        }
    }

    private static void Check(bool isSuccess, string output, object outcome)
    {
        if (!isSuccess || output != "hi\n")
        {
            throw new InvalidDataException($"a run printed '{output}', and its outcome was: {outcome}");
        }
    }

    private static string ContainersOf(PrivateEngine engine) => Path.Combine(engine.Root, "data", "containers");

    private Task CompareProcessesAsync(SwarmClient swarm)
    {
        var comparison = new RunComparison(rounds, () => WaitForDirectoriesAsync(Path.Combine(state, "process", "tasks"), 0), stop)
        {
            Samples = 30,
            BatchSize = 600,

            // The JIT compiler keeps one core busy for the first few thousand runs.
            WarmUpRounds = 5,
        };
        return comparison.RunAsync(new("Process.Start", StartAsync), ThroughSwarm(swarm, RunBuilder.Process(Shell, "-c", Script)));

        async Task StartAsync(Action onResult)
        {
            var start = new ProcessStartInfo(Shell, ["-c", Script]) { RedirectStandardOutput = true, RedirectStandardError = true };
            using Process process = Process.Start(start)!;
            string[] output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
            await process.WaitForExitAsync(stop);
            onResult();
            Check(process.ExitCode == 0, output[0], process.ExitCode);
        }
    }

    private async Task CompareContainersAsync(SwarmClient swarm, PrivateEngine engine)
    {
        using DockerClient docker = new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();
        var comparison = new RunComparison(rounds, () => WaitForDirectoriesAsync(ContainersOf(engine), 0), stop)
        {
            BatchSize = 32,

            // Until then, the JIT compiler takes a quarter of the machine.
            WarmUpRounds = 4,
        };
        ContainerRunBuilder run = RunBuilder.Image(PrivateEngine.Image).Command(Shell, "-c", Script);
        await comparison.RunAsync(new("Docker.DotNet", StartAsync), ThroughSwarm(swarm, run));

        async Task StartAsync(Action onResult)
        {
            var create = new CreateContainerParameters
            {
                Image = PrivateEngine.Image,
                Entrypoint = [Shell, "-c", Script],
                HostConfig = SandboxComparison.Isolation,
            };
            string id = (await docker.Containers.CreateContainerAsync(create, stop)).ID;
            using var streams = await docker.Containers.AttachContainerAsync(
                id,
                new()
                {
                    Stream = true,
                    Stdout = true,
                    Stderr = true,
                },
                stop
            );
            await docker.Containers.StartContainerAsync(id, new(), stop);
            (string output, _) = await streams.ReadOutputToEndAsync(stop);
            long code = (await docker.Containers.WaitContainerAsync(id, stop)).StatusCode;
            onResult();
            Check(code == 0, output, code);
            await docker.Containers.RemoveContainerAsync(id, new() { RemoveVolumes = true }, stop);
        }
    }

    private async Task CompareSandboxesAsync(SwarmClient swarm, PrivateEngine engine)
    {
        using DockerClient docker = new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();
        await new SandboxComparison(swarm, docker, rounds, stop).RunAsync();
    }

    private async Task CompareClaimsAsync(SwarmClient swarm, PrivateEngine engine)
    {
        const int Size = 2;
        ContainerSandboxBuilder spec = Sandbox.Image(PrivateEngine.Image);
        await swarm.Sandboxes.SetPoolAsync("pool", spec, Size, stop);
        await new RunComparison(rounds, WaitForFullPoolAsync, stop).RunAsync(
            Opening("cold start", id => swarm.Sandboxes.GetOrCreateAsync(id, spec, stop)),
            Opening("warm claim", id => swarm.Sandboxes.ClaimAsync("pool", id, null, stop))
        );

        Contender Opening(string name, Func<string, Task<Sandbox>> open) => new(name, async onResult =>
            {
                Sandbox sandbox = await open($"{Guid.NewGuid():N}");
                onResult();
                RunResult result = await sandbox.ExecAsync([Shell, "-c", Script], cancellationToken: stop);
                Check(result.IsSuccess, result.StandardOutput.Text, result);
                await sandbox.RemoveAsync(stop);
            });

        async Task WaitForFullPoolAsync()
        {
            var watch = Stopwatch.StartNew();
            while (await swarm.Sandboxes.ListPoolsAsync(stop) is [{ Ready: < Size } pool])
            {
                if (watch.Elapsed.TotalMinutes > 1)
                {
                    throw new TimeoutException($"the pool did not fill: {pool.Message}");
                }

                await Task.Delay(20, stop);
            }

            await WaitForDirectoriesAsync(ContainersOf(engine), Size);
        }
    }

    private Contender ThroughSwarm(SwarmClient swarm, RunBuilder run) => new("RunAsync", async onResult =>
        {
            RunResult result = await swarm.RunAsync(run, stop);
            onResult();
            Check(result.IsSuccess, result.StandardOutput.Text, result);
        });

    // Each container or process has a directory until it is deleted. Polling the engine instead would slow the deletion down, and
    // Task.Delay is too coarse.
    private Task WaitForDirectoriesAsync(string parent, int count)
    {
        return IsDone() ? Task.CompletedTask : Task.Factory.StartNew(Poll, stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        bool IsDone() => !Directory.EnumerateDirectories(parent).Skip(count).Any();

        void Poll()
        {
            var watch = Stopwatch.StartNew();
            while (!IsDone())
            {
                stop.ThrowIfCancellationRequested();
                if (watch.Elapsed.TotalMinutes > 1)
                {
                    throw new TimeoutException($"not deleted within a minute: {string.Join(' ', Directory.GetDirectories(parent))}");
                }

                Thread.Sleep(1);
            }
        }
    }
}
