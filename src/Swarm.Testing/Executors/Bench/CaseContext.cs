// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>The context for one test case: an executor, its tasks and a per-call timeout.</summary>
internal sealed class CaseContext
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan ShortDelay = TimeSpan.FromMilliseconds(50);

    private readonly List<TaskUnderTest> _subjects = [];
    private bool _detached;

    private CaseContext(IExecutorConformanceTarget target, IExecutor executor, CancellationToken cancellation)
    {
        Target = target;
        Executor = executor;
        Cancellation = cancellation;
    }

    public IExecutorConformanceTarget Target { get; }

    public IExecutor Executor { get; private set; }

    public CancellationToken Cancellation { get; private set; }

    public TimeProvider Time => Target.Time;

    public static async Task<CaseContext> OpenAsync(IExecutorConformanceTarget target, CancellationToken cancellation) =>
        new(target, await target.CreateExecutorAsync(cancellation), cancellation);

    public bool Has(ConformanceFeatures features) => (Target.Features & features) == features;

    public TaskUnderTest NewTask(ConformanceWork? work = null, ITaskDependencies? dependencies = null)
    {
        string id = IIdGenerator.Default.NewId();
        work ??= ConformanceWork.UntilStopped;
        var task = new ClusterTask
        {
            Id = id,
            ServiceId = "conformance",
            Slot = (ulong)_subjects.Count + 1,
            NodeId = Target.NodeId,
            Annotations = new Annotations { Name = $"conformance.{_subjects.Count + 1}.{id}" },
            ServiceAnnotations = new Annotations { Name = "conformance" },
            Spec = Target.BuildSpec(id, work),
            Endpoint = work.Port is { } port ? Published((uint)port) : null,
            DesiredState = TaskState.Running,
        };
        var subject = new TaskUnderTest(this, task, dependencies ?? ITaskDependencies.None);
        _subjects.Add(subject);
        return subject;
    }

    // Mimics the endpoint a manager creates for a host-mode port with a dynamically assigned number.
    private static Endpoint Published(uint port)
    {
        var published = new PortConfig
        {
            Name = "conformance",
            TargetPort = port,
            PublishMode = PortConfig.Types.PublishMode.Host,
        };
        return new Endpoint
        {
            Spec = new EndpointSpec { Ports = { published } },
            Ports = { published },
        };
    }

    public async Task<TaskUnderTest> StartNewTaskAsync(ConformanceWork? work = null)
    {
        TaskUnderTest subject = NewTask(work);
        await subject.PrepareAsync();
        await subject.StartAsync();
        return subject;
    }

    public async Task<TaskUnderTest> StartTaskIgnoringStopAsync(TimeSpan grace)
    {
        TaskUnderTest subject = await StartNewTaskAsync(ConformanceWork.UntilStopped with { IgnoresStop = true, StopGracePeriod = grace });
        await subject.ExpectRunningAsync();
        return subject;
    }

    /// <summary>Simulates an agent crash and restart. All controllers are dropped and recreated on next use.</summary>
    /// <param name="callInProgress">An in-flight call from the old agent, which is awaited before the new agent starts.</param>
    public async Task CrashAsync(Task? callInProgress = null)
    {
        foreach (TaskUnderTest subject in _subjects)
        {
            subject.DropController();
        }

        await ExpectSuccessAsync("detaching the executor", Target.DetachAsync(Executor, Cancellation).AsTask());
        if (callInProgress is not null)
        {
            await WaitForCompletionAsync("the crashed agent's call", callInProgress);
        }

        Executor = await Target.CreateExecutorAsync(Cancellation);
    }

    /// <summary>Waits up to the timeout for a call to complete. Inspect the task for its outcome.</summary>
    public async Task WaitForCompletionAsync(string what, Task call)
    {
        try
        {
            await call.WaitAsync(Target.Timeout, Time, Cancellation);
        }
        catch (TimeoutException) when (!call.IsCompleted)
        {
            throw new ConformanceException($"{what} did not complete within {Target.Timeout.TotalSeconds:0.###} s");
        }
        catch (Exception) when (call.IsCompleted)
        {
            // The executor's code threw. The caller decides whether that was expected.
        }
    }

    public async Task<CallOutcome> CallAsync(string what, Func<CancellationToken, Task> call, CancellationToken cancel = default)
    {
        Task pending = Begin(call, cancel);
        await WaitForCompletionAsync(what, pending);
        return CallOutcome.Of(pending);
    }

    public async Task ExpectSuccessAsync(string what, Task call)
    {
        await WaitForCompletionAsync(what, call);
        Require(CallOutcome.Of(call), CallOutcomeKind.Succeeded, what);
    }

    /// <summary>Invokes executor code, converting a synchronous exception into a faulted task.</summary>
    public static Task Begin(Func<CancellationToken, Task> call, CancellationToken cancel)
    {
        try
        {
            return call(cancel);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return Task.FromException(e);
        }
    }

    public static void Require(CallOutcome end, CallOutcomeKind allowed, string what)
    {
        if ((end.Kind & allowed) == 0)
        {
            throw new ConformanceException($"{what} completed with {end}, but expected {allowed}", end.Error);
        }
    }

    public static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new ConformanceException(message);
        }
    }

    /// <summary>Polls until a condition holds or the timeout expires. Use this when there is no event to wait for.</summary>
    public async Task EventuallyAsync(string what, Func<Task<bool>> holds)
    {
        long begin = Time.GetTimestamp();
        while (!await holds())
        {
            Require(Time.GetElapsedTime(begin) < Target.Timeout, $"{what}: still not true after {Target.Timeout.TotalSeconds:0.###} s");
            await Task.Delay(PollInterval, Time, Cancellation);
        }
    }

    /// <summary>Waits briefly to give the executor a chance to misbehave.</summary>
    public Task WaitBrieflyAsync() => Task.Delay(ShortDelay, Time, Cancellation);

    /// <summary>Removes all tasks and detaches the executor. A failure here also fails the case.</summary>
    public async Task CloseAsync()
    {
        foreach (TaskUnderTest subject in _subjects)
        {
            await subject.RemoveAgainAsync();
        }

        _detached = true;
        await ExpectSuccessAsync("detaching the executor", Target.DetachAsync(Executor, Cancellation).AsTask());
    }

    /// <summary>Cleans up after a case that has already failed. Ignores errors.</summary>
    public async Task TryCloseAsync()
    {
        Cancellation = CancellationToken.None;
        foreach (TaskUnderTest subject in _subjects)
        {
            try
            {
                await subject.RemoveAgainAsync();
            }
            catch (Exception e) when (e is ConformanceException or OperationCanceledException)
            {
                // Only the first failure is reported.
            }
        }

        if (!_detached)
        {
            await WaitForCompletionAsync("detaching the executor", Target.DetachAsync(Executor, Cancellation).AsTask());
        }
    }
}
