// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>
/// Runs tasks as delegates inside the application. Accepts generic tasks of kind <c>inproc</c> whose payload is an
/// <see cref="InProcessSpec"/>. Each task runs in a dedicated mailbox, which lets it run under simulation too. This type is thread-safe.
/// </summary>
/// <remarks>
/// <para>A task succeeds if its delegate returns, or throws <c>OperationCanceledException</c> after a stop request. To set an exit code,
/// throw <see cref="TaskExitException"/>. Any other exception is logged and results in exit code 1.</para>
/// <para>In-process code cannot be killed. If the delegate ignores a stop request beyond the grace period, the task is marked
/// FAILED.</para>
/// <para>If you create agents yourself instead of using <c>AddSwarmNode</c>, running tasks carry over to a new <c>SwarmAgent</c> that uses
/// the same executor.</para>
/// </remarks>
public sealed class InProcessExecutor : ExecutorBase
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, InProcessWork> _work = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, InProcessRun> _runs = new(StringComparer.Ordinal);
    private readonly IMailboxFactory _mailboxes;
    private readonly InProcessExecutorOptions _options;
    private volatile NodeDescription? _node;

    /// <summary>Creates an executor with no work registered.</summary>
    /// <param name="mailboxes">Creates the mailboxes in which the tasks run.</param>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public InProcessExecutor(IMailboxFactory mailboxes, InProcessExecutorOptions? options = null)
        : base(RuntimePlugins.InProcess)
    {
        ArgumentNullException.ThrowIfNull(mailboxes);
        _mailboxes = mailboxes;
        _options = options ?? new InProcessExecutorOptions();
        _options.Validate();
    }

    /// <summary>Creates the value for <see cref="TaskSpec.Generic"/>.</summary>
    /// <param name="spec">The work to run.</param>
    /// <returns>A new specification of kind <c>inproc</c>.</returns>
    public static GenericRuntimeSpec Pack(InProcessSpec spec) => new() { Kind = RuntimePlugins.InProcess, Payload = Payloads.Pack(spec) };

    /// <summary>
    /// Registers work under a name that task specifications can reference. Register all work before the node joins the cluster, because a
    /// task with an unknown name is REJECTED.
    /// </summary>
    /// <param name="name">The name. Must not be empty.</param>
    /// <param name="work">The delegate to run. It must return when it finishes or the token is canceled.</param>
    /// <returns>This executor.</returns>
    /// <exception cref="ArgumentException">The name is empty or already registered.</exception>
    public InProcessExecutor Register(string name, Func<InProcessTaskContext, CancellationToken, Task> work) =>
        Register(name, work, runningWhenHealthy: false);

    /// <summary>
    /// Registers work that can report its health. With <paramref name="runningWhenHealthy"/>, the task stays STARTING until the work first
    /// reports that it is healthy. See <see cref="InProcessTaskContext.ReportHealth"/>.
    /// </summary>
    /// <param name="name">The name. Must not be empty.</param>
    /// <param name="work">The delegate to run. It must return when it finishes or the token is canceled.</param>
    /// <param name="runningWhenHealthy">Whether the task becomes RUNNING only after it reports healthy.</param>
    /// <returns>This executor.</returns>
    /// <exception cref="ArgumentException">The name is empty or already registered.</exception>
    public InProcessExecutor Register(string name, Func<InProcessTaskContext, CancellationToken, Task> work, bool runningWhenHealthy)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(work);
        lock (_lock)
        {
            if (!_work.TryAdd(name, new InProcessWork(work, runningWhenHealthy)))
            {
                throw new ArgumentException($"Work named '{name}' is already registered. Use a different name.", nameof(name));
            }
        }

        return this;
    }

    /// <inheritdoc/>
    public override Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(
            new NodeDescription
            {
                Resources = new Resources { NanoCpus = _options.NanoCpus, MemoryBytes = _options.MemoryBytes },
                Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe(RuntimeName) } },
            }
        );

    /// <inheritdoc/>
    public override Task ConfigureAsync(Node node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        _node = node.Description ?? _node;
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies)
    {
        InProcessRun run;
        lock (_lock)
        {
            if (!_runs.TryGetValue(task.Id, out run!))
            {
                TimeSpan grace = InProcessPayload.TryRead(task)?.StopGracePeriod.OrDefault(_options.StopGracePeriod)
                    ?? _options.StopGracePeriod;
                run = new InProcessRun(_options, _mailboxes, grace);
                _runs.Add(task.Id, run);
            }
        }

        return new InProcessTaskController(this, task, new TemplatedDependencies(dependencies, task, [], _node), run);
    }

    /// <inheritdoc/>
    public override async Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        var known = new HashSet<string>(knownTaskIds, StringComparer.Ordinal);
        KeyValuePair<string, InProcessRun>[] unknown;
        lock (_lock)
        {
            unknown = [.. _runs.Where(entry => !known.Contains(entry.Key))];
        }

        foreach ((string id, InProcessRun run) in unknown)
        {
            await run.StopAsync(cancellationToken);
            RemoveRun(id, run);
        }
    }

    /// <summary>Waits until the host application has started.</summary>
    internal async Task WaitForApplicationAsync(CancellationToken cancellationToken)
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration onStart = _options.ApplicationStarted.Register(() => started.TrySetResult());
        using CancellationTokenRegistration onCancellation = cancellationToken.Register(() => started.TrySetCanceled(cancellationToken));
        await started.Task;
    }

    internal async Task RunAsync(InProcessWork work, InProcessTaskContext context, CancellationToken stop)
    {
        // Setting the async-local value here scopes it to code that the work awaits or starts.
        InProcessTaskLoggerProvider.Current = context;
        using IDisposable configuration = context.UseConfiguration(() =>
            InProcessConfiguration.Create(_options, context.WorkName, context.Settings)
        );
        using Activity? activity = InProcessMetrics.Activities.StartActivity("swarm.task.run");
        activity?.SetTag("swarm.task.id", context.Task.Id).SetTag("swarm.task.name", context.TaskName);
        InProcessMetrics.Running.Add(1);
        string outcome = "failed";
        try
        {
            if (_options.Services?.GetService<IServiceScopeFactory>() is { } scopes)
            {
                await using AsyncServiceScope scope = scopes.CreateAsyncScope();
                context.Services = scope.ServiceProvider;
                await work.Run(context, stop);
            }
            else
            {
                await work.Run(context, stop);
            }

            outcome = "completed";
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            outcome = "stopped";
            throw;
        }
        finally
        {
            InProcessMetrics.Running.Add(-1);
            InProcessMetrics.Ended.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
        }
    }

    internal InProcessWork? FindWork(string name)
    {
        lock (_lock)
        {
            return _work.GetValueOrDefault(name);
        }
    }

    internal Mailbox CreateMailbox(string taskId) => _mailboxes.Create($"task {taskId}");

    internal TimeProvider Time => _mailboxes.Time;

    internal void RemoveRun(string taskId, InProcessRun run)
    {
        lock (_lock)
        {
            if (_runs.TryGetValue(taskId, out InProcessRun? known) && ReferenceEquals(known, run))
            {
                _runs.Remove(taskId);
            }
        }

        run.Log.Complete();
    }
}

/// <summary>A registered work delegate and its options.</summary>
/// <param name="Run">The delegate.</param>
/// <param name="RunningWhenHealthy">Whether the task becomes RUNNING only after it reports healthy.</param>
internal sealed record InProcessWork(Func<InProcessTaskContext, CancellationToken, Task> Run, bool RunningWhenHealthy);

/// <summary>Metrics and tracing for in-process tasks, shared by all executors in the process. See docs/reference/metrics.md.</summary>
internal static class InProcessMetrics
{
    public static readonly ActivitySource Activities = new(SwarmTelemetry.InProcess);

    private static readonly Meter Meter = new(SwarmTelemetry.InProcess);

    public static readonly UpDownCounter<long> Running = Meter.CreateUpDownCounter<long>(
        "swarm.inproc.tasks.running",
        "{task}",
        "Number of running in-process tasks"
    );

    public static readonly Counter<long> Ended = Meter.CreateCounter<long>(
        "swarm.inproc.tasks.ended",
        "{task}",
        "Number of finished in-process tasks"
    );
}
