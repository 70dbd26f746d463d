// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Tests.Engines;

namespace Load.DockerLoad;

/// <summary>
/// The ways to start containers. Each method measures the time from the request until all containers are running, then removes them.
/// </summary>
internal sealed class Starts(PrivateEngine engine, EngineHttp http, Node node)
{
    private const string Cli = "/usr/bin/docker";

    // Both clusters are polled at the same interval.
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan PeriodOfMany = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(3);

    private int _number;

    public static bool HasCli => File.Exists(Cli);

    public Node Node => node;

    public async Task WarmUpAsync()
    {
        for (int i = 0; i < 3; i++)
        {
            await ApiAsync();
            await ExecutorAsync();
            await OursAsync(5);
            await SwarmModeAsync(5);
        }
    }

    /// <summary>Measures the CLI: docker run -d.</summary>
    public async Task<double> CliAsync()
    {
        var start = new ProcessStartInfo(Cli, ["-H", engine.Endpoint.ToString(), "run", "-d", PrivateEngine.Image])
        {
            RedirectStandardOutput = true,
        };
        var watch = Stopwatch.StartNew();
        using Process run = Process.Start(start)!;
        await run.WaitForExitAsync();
        double time = watch.Elapsed.TotalMilliseconds;
        if (run.ExitCode != 0)
        {
            throw new InvalidOperationException("docker run failed");
        }

        await ClearAsync();
        return time;
    }

    /// <summary>Measures two Engine API requests: create and start.</summary>
    public async Task<double> ApiAsync()
    {
        var watch = Stopwatch.StartNew();
        using JsonDocument created = await http.PostAsync("containers/create", $$"""{"Image":"{{PrivateEngine.Image}}"}""");
        (await http.PostAsync($"containers/{created.RootElement.GetProperty("Id").GetString()}/start")).Dispose();
        double time = watch.Elapsed.TotalMilliseconds;
        await ClearAsync();
        return time;
    }

    /// <summary>Measures only the executor: prepare and start.</summary>
    public async Task<double> ExecutorAsync()
    {
        await using var executor = new DockerExecutor(new DockerExecutorOptions { Endpoint = engine.Endpoint, NodeId = "alone" });
        await executor.DescribeAsync();
        var watch = Stopwatch.StartNew();
        await using ITaskController task = executor.CreateController(
            new ClusterTask
            {
                Id = Name(),
                NodeId = "alone",
                Slot = 1,
                ServiceAnnotations = new Swarm.Api.Annotations { Name = "alone" },
                Spec = new Swarm.Api.TaskSpec { Container = new Swarm.Api.ContainerSpec { Image = PrivateEngine.Image } },
            },
            ITaskDependencies.None
        );
        await task.PrepareAsync();
        await task.StartAsync();
        double time = watch.Elapsed.TotalMilliseconds;
        await ClearAsync();
        return time;
    }

    /// <summary>Measures a service run by this project.</summary>
    public async Task<double> OursAsync(int replicas)
    {
        var watch = Stopwatch.StartNew();
        Swarm.Api.Objects.Service made = await node.Client.Services.CreateAsync(Node.Spec(Name(), PrivateEngine.Image, (ulong)replicas));
        double time = await WaitUntilAsync(watch, replicas, () => node.RunningTasksAsync(made.Id));
        await CheckAsync(replicas);
        await node.Client.Services.RemoveAsync(made.Id);
        await EmptyAsync();
        return time;
    }

    /// <summary>Measures a service run by the engine's swarm mode.</summary>
    public async Task<double> SwarmModeAsync(int replicas)
    {
        string spec = string.Create(
            CultureInfo.InvariantCulture,
            $$"""
            {"Name":"{{Name()}}","TaskTemplate":{"ContainerSpec":{"Image":"{{PrivateEngine.Image}}"} },"Mode":{"Replicated":{"Replicas":{{replicas}}} } }
            """
        );
        var watch = Stopwatch.StartNew();
        using JsonDocument made = await http.PostAsync("services/create", spec);
        string id = made.RootElement.GetProperty("ID").GetString()!;
        double time = await WaitUntilAsync(watch, replicas, () => http.RunningTasksAsync(id));
        await CheckAsync(replicas);
        await http.DeleteAsync($"services/{id}");
        await EmptyAsync();
        return time;
    }

    private string Name() => string.Create(CultureInfo.InvariantCulture, $"bench{++_number}");

    private static async Task<double> WaitUntilAsync(Stopwatch watch, int desired, Func<Task<int>> running)
    {
        while (await running() < desired)
        {
            if (watch.Elapsed > Longest)
            {
                throw new TimeoutException($"not all {desired} replicas run after {Longest}");
            }

            await Task.Delay(desired == 1 ? Period : PeriodOfMany);
        }

        return watch.Elapsed.TotalMilliseconds;
    }

    // Verifies that the reported containers are actually running on the engine.
    private async Task CheckAsync(int replicas)
    {
        using JsonDocument info = await http.GetAsync("info");
        int running = info.RootElement.GetProperty("ContainersRunning").GetInt32();
        if (running != replicas)
        {
            throw new InvalidOperationException($"expected {replicas} running containers, but found {running}");
        }
    }

    private async Task ClearAsync()
    {
        foreach (string id in await http.ContainersAsync())
        {
            await http.DeleteAsync($"containers/{id}?force=true");
        }

        await EmptyAsync();
    }

    private async Task EmptyAsync()
    {
        var watch = Stopwatch.StartNew();
        while ((await http.ContainersAsync()).Length > 0)
        {
            if (watch.Elapsed > Longest)
            {
                throw new TimeoutException("the containers of the last run were not removed");
            }

            await Task.Delay(PeriodOfMany);
        }

        // Shim processes exit shortly after their containers.
        await Task.Delay(500);
    }
}
