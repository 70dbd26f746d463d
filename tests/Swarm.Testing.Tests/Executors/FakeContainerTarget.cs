// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing.Tests.Executors;

/// <summary>The target for fake containers. A program's only argument is the key of its work.</summary>
internal sealed class FakeContainerTarget : IExecutorConformanceTarget, IDisposable
{
    private readonly FakeContainerEngine _engine = new(new ThreadPoolMailboxFactory(), TimeProvider.System);
    private readonly ConcurrentDictionary<string, ConformanceWork> _work = new();
    private readonly ConcurrentQueue<FakeProcess> _started = new();

    public ConformanceFeatures Features =>
        ConformanceFeatures.All & ~(ConformanceFeatures.Ports | ConformanceFeatures.Secrets | ConformanceFeatures.Kill);

    public TimeSpan Timeout => TestLimits.Hang;

    public ValueTask<IExecutor> CreateExecutorAsync(CancellationToken cancellationToken) =>
        new(new FakeContainerExecutor(_engine, [new FakeImage("work", RunAsync)]));

    public ValueTask DetachAsync(IExecutor executor, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    public TaskSpec BuildSpec(string taskId, ConformanceWork work)
    {
        _work[taskId] = work;
        return new TaskSpec
        {
            Container = new ContainerSpec { Image = work.FailsToPrepare ? "missing" : "work", Command = { taskId } },
        };
    }

    public IReadOnlyList<string> BuildCommand(ConformanceWork work) => BuildSpec($"command-{_work.Count}", work).Container.Command;

    public ValueTask<WorkObservation> ObserveAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        FakeProcess[] started = [.. _started.Where(process => process.Command[0] == task.Id)];
        return new(
            new WorkObservation(started.Count(static process => process.Exit is null), started.Length, _engine.Find(task.Id) is not null)
        );
    }

    public void Dispose() => _engine.Dispose();

    private async Task<int> RunAsync(FakeProcess process)
    {
        ConformanceWork work = _work[process.Command[0]];
        if (work.EchoesInput)
        {
            process.Write(process.Input.Span);
        }

        if (work.PrintsFile is { } file)
        {
            process.Write(process.Files[$"/{file}"]);
        }

        if (work.CreatesLink is { } link)
        {
            process.Container.FileSystem.AddLink(link);
        }

        if (work.EchoPort is { } port)
        {
            process.Listen(port, static connection => connection.CopyToAsync(connection));
        }

        process.Write(string.Concat(work.OutputLines.Select(static line => $"{line}\n")));
        process.WriteError(string.Concat(work.ErrorLines.Select(static line => $"{line}\n")));
        _started.Enqueue(process);
        return work.ExceedsMemoryLimit ? process.RunOutOfMemory() : work.ExitCode ?? await process.RunUntilKilledAsync();
    }
}
