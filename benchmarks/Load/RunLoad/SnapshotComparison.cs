// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Formats.Tar;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Tests.Engines;

namespace Load.RunLoad;

/// <summary>Compares snapshots and volume moves between two engines with what the Docker CLI can do. Both nodes run in this process.</summary>
internal sealed class SnapshotComparison(string state, int rounds, int files, CancellationToken stop)
{
    private const int FileBytes = 20_000;
    private const string Image = "localhost/large";

    private readonly Dictionary<string, List<double>> _seconds = [];
    private SwarmClient _swarm = null!;
    private string _first = "";
    private string _second = "";

    private string Changes => Path.Combine(state, "changes.tar");

    public async Task RunAsync()
    {
        await using PrivateEngine first = await PrivateEngine.StartAsync(new() { Name = "first" }, stop);
        await using PrivateEngine second = await PrivateEngine.StartAsync(new() { Name = "second" }, stop);
        (_first, _second) = ($"docker -H {first.Endpoint}", $"docker -H {second.Endpoint}");
        await PrepareImageAsync();
        using IHost manager = await StartNodeAsync("first", first, null);
        _swarm = manager.Services.GetRequiredService<SwarmClient>();
        string address = (await _swarm.Nodes.ListAsync(cancellationToken: stop))[0].ManagerStatus.Addr;
        string token = (await _swarm.Clusters.ResolveAsync("default", stop)).RootCa.JoinTokens.Worker;
        using IHost worker = await StartNodeAsync("second", second, cluster => (cluster.JoinAddress, cluster.JoinToken) = (address, token));
        try
        {
            await CompareAsync();
        }
        finally
        {
            await worker.StopAsync(CancellationToken.None);
            await manager.StopAsync(CancellationToken.None);
        }
    }

    // Half of each file is random and half repeats, so that it compresses about as well as a tree of packages.
    private void WriteArchive(string folder)
    {
        using var writer = new TarWriter(File.Create(Changes), TarEntryFormat.Ustar);
        byte[] content = new byte[FileBytes];
        for (int i = 0; i < files; i++)
        {
            Random.Shared.NextBytes(content.AsSpan(0, FileBytes / 2));
            content.AsSpan(0, FileBytes / 2).CopyTo(content.AsSpan(FileBytes / 2));
            writer.WriteEntry(
                new UstarTarEntry(TarEntryType.RegularFile, $"{folder}/{i / 100}/{i}") { DataStream = new MemoryStream(content) }
            );
        }
    }

    private async Task<IHost> StartNodeAsync(string name, PrivateEngine engine, Action<NodeClusterOptions>? join)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddSwarmNode(options =>
            {
                options.StateDirectory = Path.Combine(state, name);
                options.Hostname = name;
                options.Addresses.Listen = Loopback.FindAddress();
                join?.Invoke(options.Cluster);
            })
            .UseDockerExecutor(options => options.Endpoint = engine.Endpoint);
        IHost host = builder.Build();
        await host.StartAsync(stop);
        return host;
    }

    private async Task PrepareImageAsync()
    {
        WriteArchive("opt");
        await ShellAsync(
            $"{_first} create --name base {PrivateEngine.Image} sleep 9999 && {_first} cp - base:/ <{Changes} && {_first} commit base {Image} "
                + $"&& {_first} rm base && {_first} save {Image} | {_second} load"
        );
    }

    private async Task CompareAsync()
    {
        ContainerSandboxBuilder spec = Sandbox.Image(Image).Command("sleep", "9999").SuspendWhenIdle(TimeSpan.FromHours(1));
        while ((await _swarm.Nodes.ListAsync(cancellationToken: stop)).Count(NodeData.IsSupported) < 2)
        {
            await Task.Delay(50, stop);
        }

        await using TemporarySandbox empty = await _swarm.Sandboxes.CreateAsync(spec, stop);
        await TimeAsync("image", () => empty.SuspendAsync(stop));
        long memoryBefore = Process.GetCurrentProcess().PeakWorkingSet64;
        List<double> shares = [];
        for (int round = 0; round < rounds; round++)
        {
            WriteArchive("work");
            await CommitAsync();
            shares.Add(await SnapshotAsync(spec));
            await MoveAsync();
        }

        Console.WriteLine($"{files:N0} files of {FileBytes:N0} bytes, on an image of the same size\n");
        Console.WriteLine("| | Docker CLI | Swarm | Docker's time divided by ours |\n|---|---|---|---|");
        Print("`commit`, `save` and `load`, or a snapshot and a fork on the other engine", "commit", "fork");
        Print("a tar pipe between two containers, or a volume move", "pipe", "move");
        Console.WriteLine($"\nOf the first row, the snapshot and its copy: {_seconds["snapshot"].Median():0.0} s");
        DataStep[] steps = Array.FindAll(Enum.GetValues<DataStep>(), step => _seconds.ContainsKey($"{step}"));
        Console.WriteLine($"Of the move: {string.Join(", ", steps.Select(step => $"{step} {_seconds[$"{step}"].Median():0.0} s"))}");
        Console.WriteLine(
            $"The next snapshot, after editing one file: {_seconds["next"].Median():0.00} s, and {shares.Median():P4} of the bytes"
        );
        Console.WriteLine($"Keeping and copying the image, once: {_seconds["image"][0]:0.0} s");
        Console.WriteLine(
            $"Peak memory of both nodes: {memoryBefore >> 20} MiB before the rounds, {Process.GetCurrentProcess().PeakWorkingSet64 >> 20} MiB after"
        );

        void Print(string name, string theirs, string ours) =>
            Console.WriteLine(
                $"| {name} | {_seconds[theirs].Median():0.0} s | {_seconds[ours].Median():0.0} s | {_seconds[theirs].Median() / _seconds[ours].Median():0.00} |"
            );
    }

    private async Task CommitAsync()
    {
        await ShellAsync($"{_first} run -d --name plain --network none {Image} sleep 9999 && {_first} cp - plain:/ <{Changes}");
        await TimeAsync("commit", () =>
            ShellAsync($"{_first} commit plain localhost/saved && {_first} save localhost/saved | {_second} load")
        );
        await ShellAsync($"{_first} rm -f plain && {_first} rmi localhost/saved && {_second} rmi localhost/saved");
    }

    // Returns the next snapshot's share of the first one's bytes.
    private async Task<double> SnapshotAsync(SandboxBuilder spec)
    {
        await UseOnlyAsync("first");
        Sandbox box = await _swarm.Sandboxes.GetOrCreateAsync("original", spec, stop);
        await ShellAsync($"{_first} cp - $({_first} ps -q --filter label=swarm.ext.v1.sandbox=original):/ <{Changes}");
        await UseOnlyAsync("second");
        DataSnapshot full = null!;
        DataSnapshot next = null!;
        Sandbox fork = null!;
        await TimeAsync("fork", async () =>
        {
            long started = Stopwatch.GetTimestamp();
            full = await box.SnapshotAsync(cancellationToken: stop);
            Record("snapshot", started);
            fork = await _swarm.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(full), stop);
        });
        RunResult count = await fork.ExecAsync(["sh", "-c", "find /work -type f | wc -l"], cancellationToken: stop);
        if (count.StandardOutput.Text.Trim() != $"{files}" || fork.NodeId == box.NodeId)
        {
            throw new InvalidDataException($"the fork has {count.StandardOutput.Text.Trim()} files, or is on the same node");
        }

        await box.Files.WriteAsync("/work/0/0", "edited", cancellationToken: stop);
        await TimeAsync("next", async () => next = await box.SnapshotAsync(cancellationToken: stop));
        await box.RemoveAsync(stop);
        await fork.RemoveAsync(stop);
        await _swarm.Snapshots.RemoveAsync(full.Id, stop);
        await _swarm.Snapshots.RemoveAsync(next.Id, stop);
        foreach (string docker in (string[])[_first, _second])
        {
            await ShellAsync($"while {docker} ps -a --format '{{{{.Labels}}}}' | grep -Eq 'sandbox=(original|fork)'; do sleep 0.2; done");
        }

        return (double)next.AddedSize / full.AddedSize;
    }

    private async Task MoveAsync()
    {
        const string Run = $"run --rm -i --network none --log-driver none -v rows:/v {PrivateEngine.Image} tar -C /v";
        await ShellAsync($"{_first} {Run} -x <{Changes}");
        await TimeAsync("pipe", () => ShellAsync($"{_first} {Run} -c . </dev/null | {_second} {Run} -x"));
        await ShellAsync($"{_second} volume rm rows");
        var steps = new StepTimer(this);
        await TimeAsync("move", () => _swarm.Volumes.MoveAsync("rows", "second", new() { Node = "first", Progress = steps }, stop));
        steps.End();
        await _swarm.Volumes.RemoveLocalAsync("rows", stop);
    }

    private async Task UseOnlyAsync(string name)
    {
        foreach (Swarm.Api.Objects.Node node in await _swarm.Nodes.ListAsync(cancellationToken: stop))
        {
            var availability = node.Description.Hostname == name ? NodeSpec.Types.Availability.Active : NodeSpec.Types.Availability.Pause;
            await _swarm.Nodes.UpdateAsync(node.Id, spec => spec.Availability = availability, stop);
        }
    }

    // Nobody pays for the previous step's writes.
    private async Task TimeAsync(string name, Func<Task> step)
    {
        await ShellAsync("sync");
        long started = Stopwatch.GetTimestamp();
        await step();
        Record(name, started);
    }

    private void Record(string name, long started)
    {
        _seconds.TryAdd(name, []);
        _seconds[name].Add(Stopwatch.GetElapsedTime(started).TotalSeconds);
        Console.Error.WriteLine($"{name}: {_seconds[name][^1]:0.00} s");
    }

    private async Task ShellAsync(string script)
    {
        using Process shell = Process.Start("bash", ["-o", "pipefail", "-c", $"{{ {script}; }} >/dev/null"]);
        await shell.WaitForExitAsync(stop);
        if (shell.ExitCode != 0)
        {
            throw new InvalidDataException($"'{script}' exited with code {shell.ExitCode}");
        }
    }

    private sealed class StepTimer(SnapshotComparison comparison) : IProgress<DataProgress>
    {
        private DataStep? _step;
        private long _started;

        public void Report(DataProgress value)
        {
            if (value.Step != _step)
            {
                End();
                _step = value.Step;
                _started = Stopwatch.GetTimestamp();
            }
        }

        public void End()
        {
            if (_step is { } step)
            {
                comparison.Record($"{step}", _started);
            }
        }
    }
}
