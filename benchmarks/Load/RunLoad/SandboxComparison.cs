// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Formats.Tar;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Client;
using Swarm.Tests.Engines;

namespace Load.RunLoad;

/// <summary>Compares a sandbox's commands, files, resumes and idle memory with an equally confined plain container.</summary>
internal sealed class SandboxComparison(SwarmClient swarm, DockerClient docker, int rounds, CancellationToken stop)
{
    private const int SmallBytes = 1000;
    private const int LargeBytes = 100_000_000;

    public static HostConfig Isolation =>
        new()
        {
            NetworkMode = "none",
            CapDrop = ["ALL"],
            SecurityOpt = ["no-new-privileges"],
            Memory = 512 << 20,
            MemorySwap = 512 << 20,
            PidsLimit = 256,
        };

    public async Task RunAsync()
    {
        var create = new CreateContainerParameters
        {
            Image = PrivateEngine.Image,
            Entrypoint = ["sleep", "9999"],
            HostConfig = Isolation,
        };
        string plain = (await docker.Containers.CreateContainerAsync(create, stop)).ID;
        await docker.Containers.StartContainerAsync(plain, new(), stop);
        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(
            Sandbox.Image(PrivateEngine.Image).Command("sleep", "9999"),
            stop
        );
        string boxed = (await docker.Containers.ListContainersAsync(new(), stop)).Single(container => container.ID != plain).ID;
        Console.WriteLine("| | Docker.DotNet | sandbox | Docker's time divided by ours |\n|---|---|---|---|");
        Console.WriteLine(
            $"| idle memory of the container | {await GetMemoryAsync(plain):0.0} MiB | {await GetMemoryAsync(boxed):0.0} MiB | |"
        );

        byte[] large = new byte[LargeBytes];
        Random.Shared.NextBytes(large);
        byte[] small = large[..SmallBytes];

        // Enough calls for the JIT compiler to finish with our code.
        for (int i = 0; i < 2000; i++)
        {
            await ExecAsync(box);
            await CopyAsync(box, small);
        }

        await CompareAsync("run `echo hi`", samples: 40, () => ExecAsync(plain), () => ExecAsync(box));
        await CompareAsync("write and read 1 kB", samples: 40, () => CopyAsync(plain, small), () => CopyAsync(box, small));
        await CompareAsync("write and read 100 MB", samples: 1, () => CopyAsync(plain, large), () => CopyAsync(box, large));
        await CompareResumeAsync(plain);
    }

    private static void Check(bool isExpected)
    {
        if (!isExpected)
        {
            throw new InvalidDataException("a result is wrong or incomplete");
        }
    }

    private async Task CompareAsync(string name, int samples, params Func<Task>[] contenders)
    {
        List<double>[] times =
        [
            [],
            [],
        ];
        for (int round = 0; round < rounds; round++)
        {
            foreach ((Func<Task> call, List<double> own) in contenders.Zip(times))
            {
                for (int i = 0; i < samples; i++)
                {
                    long started = Stopwatch.GetTimestamp();
                    await call();
                    own.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
                }
            }
        }

        Console.WriteLine(
            $"| {name} | {times[0].Median():0.0} ms | {times[1].Median():0.0} ms | {times[0].Median() / times[1].Median():0.00} |"
        );
    }

    // Stopping is not measured. The contenders alternate, because the engine's speed drifts.
    private async Task CompareResumeAsync(string plain)
    {
        const int warmUps = 30;
        ContainerSandboxBuilder spec = Sandbox.Image(PrivateEngine.Image).Command("sleep", "9999").SuspendWhenIdle(TimeSpan.FromHours(1));
        await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(spec, stop);
        List<double> starts = [];
        List<double> resumes = [];
        for (int i = 0; i < warmUps + (10 * rounds); i++)
        {
            await docker.Containers.KillContainerAsync(plain, new(), stop);
            await docker.Containers.WaitContainerAsync(plain, stop);
            await box.SuspendAsync(stop);
            long started = Stopwatch.GetTimestamp();
            await docker.Containers.StartContainerAsync(plain, new(), stop);
            starts.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
            started = Stopwatch.GetTimestamp();
            await ExecAsync(box);
            resumes.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }

        (double start, double resume) = (starts[warmUps..].Median(), resumes[warmUps..].Median());
        Console.WriteLine($"| `docker start`, or a resume and `echo hi` | {start:0.0} ms | {resume:0.0} ms | {start / resume:0.00} |");
    }

    private async Task<double> GetMemoryAsync(string container)
    {
        var sample = new TaskCompletionSource<ContainerStatsResponse>();
        var progress = new Progress<ContainerStatsResponse>(sample.SetResult);
        await docker.Containers.GetContainerStatsAsync(container, new() { Stream = false }, progress, stop);
        return (await sample.Task).MemoryStats!.Usage.GetValueOrDefault() / (1024.0 * 1024);
    }

    private async Task ExecAsync(Sandbox box) =>
        Check(await box.ExecAsync(["echo", "hi"], cancellationToken: stop) is { IsSuccess: true, StandardOutput.Text: "hi\n" });

    private async Task ExecAsync(string container)
    {
        var create = new ContainerExecCreateParameters
        {
            Cmd = ["echo", "hi"],
            AttachStdout = true,
            AttachStderr = true,
        };
        string id = (await docker.Exec.CreateContainerExecAsync(container, create, stop)).ID;
        using MultiplexedStream streams = await docker.Exec.StartContainerExecAsync(id, new(), stop);
        (string output, _) = await streams.ReadOutputToEndAsync(stop);
        Check(output == "hi\n" && (await docker.Exec.InspectContainerExecAsync(id, stop)).ExitCode is null or 0);
    }

    private async Task CopyAsync(Sandbox box, byte[] content)
    {
        using var copy = new MemoryStream(content.Length);
        await box.Files.WriteAsync("/tmp/file", content, stop);
        await box.Files.ReadAsync("/tmp/file", copy, cancellationToken: stop);
        Check(copy.Length == content.Length);
    }

    private async Task CopyAsync(string container, byte[] content)
    {
        using var archive = new MemoryStream(content.Length + 4096);
        await using (var writer = new TarWriter(archive, leaveOpen: true))
        {
            await writer.WriteEntryAsync(
                new UstarTarEntry(TarEntryType.RegularFile, "file") { DataStream = new MemoryStream(content) },
                stop
            );
        }

        archive.Position = 0;
        await docker.Containers.ExtractArchiveToContainerAsync(container, new() { Path = "/tmp" }, archive, stop);
        using var copy = new MemoryStream(content.Length + 4096);
        await using Stream download = (
            await docker.Containers.GetArchiveFromContainerAsync(container, new() { Path = "/tmp/file" }, false, stop)
        ).Stream!;
        await download.CopyToAsync(copy, stop);
        Check(copy.Length > content.Length);
    }
}
