// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Tests.Agents;

/// <summary>A fake executor that keeps task state in a dictionary for tests to inspect and modify.</summary>
internal sealed class FakeExecutor(string name = "fake") : IExecutor
{
    public string RuntimeName => name;

    public INodeImages? Images { get; set; }

    /// <summary>
    /// The fake workloads, keyed by task ID. Pass this to the next agent's executor to simulate tasks that survive an agent crash.
    /// </summary>
    internal SortedDictionary<string, FakeWork> World { get; init; } = new(StringComparer.Ordinal);

    /// <summary>All calls, in the form NAME TASK or NAME DETAIL.</summary>
    internal List<string> Calls { get; init; } = [];

    internal NodeDescription Description { get; set; } =
        new()
        {
            Hostname = "from-executor",
            Platform = new Platform { Architecture = "x86_64", Os = "linux" },
            Resources = new Resources { NanoCpus = 4_000_000_000, MemoryBytes = 1 << 30 },
        };

    /// <summary>Exceptions for upcoming calls to throw, keyed by "NAME TASK".</summary>
    internal Dictionary<string, Queue<Exception>> Failures { get; } = [];

    /// <summary>The exception that every container status query throws, or null if queries succeed.</summary>
    internal Exception? StatusFailure { get; set; }

    /// <summary>The state each task was in when its controller was last created.</summary>
    internal Dictionary<string, TaskState> States { get; } = [];

    /// <summary>The host name most recently passed to <c>ConfigureAsync</c>.</summary>
    internal string Hostname { get; private set; } = "";

    /// <summary>Invoked by <c>DescribeAsync</c>.</summary>
    internal Action Describing { get; set; } = static () => { };

    /// <summary>A task that <c>DescribeAsync</c> waits for.</summary>
    internal Task DescriptionReady { get; set; } = Task.CompletedTask;

    /// <summary>A task that <c>ConfigureAsync</c> waits for, ignoring cancellation.</summary>
    internal Task ConfigurationReady { get; set; } = Task.CompletedTask;

    /// <summary>A task that <c>ReconcileAsync</c> waits for, ignoring cancellation.</summary>
    internal Task ReconciliationReady { get; set; } = Task.CompletedTask;

    /// <summary>Invoked by <c>ReconcileAsync</c>.</summary>
    internal Action Reconciling { get; set; } = static () => { };

    /// <summary>Invoked whenever a task starts.</summary>
    internal Action Starting { get; set; } = static () => { };

    /// <summary>Whether shutdown blocks until it is canceled.</summary>
    internal bool HangsOnShutdown { get; set; }

    /// <summary>Whether a blocked call keeps blocking after it is canceled.</summary>
    internal bool IgnoresCancellation { get; set; }

    public async Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        RecordCall("describe", name);
        Describing();
        await DescriptionReady.WaitAsync(cancellationToken);
        return Description.Clone();
    }

    public Task ConfigureAsync(Node node, CancellationToken cancellationToken = default)
    {
        RecordCall("configure", node.Id);
        Hostname = node.Description?.Hostname ?? Hostname;
        return ConfigurationReady;
    }

    public bool CanRun(ClusterTask task) => RuntimePlugins.NameOf(task) == name;

    public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies)
    {
        RecordCall("create", task.Id);
        States[task.Id] = task.Status?.State ?? TaskState.New;
        return new Controller(this, task, dependencies);
    }

    public Task SetNetworkBootstrapKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default)
    {
        RecordCall("keys", $"{keys.Count}");
        return Task.CompletedTask;
    }

    public Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        RecordCall("reconcile", string.Join(',', knownTaskIds));
        Reconciling();
        foreach ((string id, FakeWork work) in World.Where(pair => !knownTaskIds.Contains(pair.Key)))
        {
            work.IsRemoved = true;
            work.Exit(137);
        }

        return ReconciliationReady;
    }

    private void RecordCall(string call, string detail)
    {
        Calls.Add($"{call} {detail}");
        if (Failures.TryGetValue($"{call} {detail}", out Queue<Exception>? failures) && failures.TryDequeue(out Exception? failure))
        {
            throw failure;
        }
    }

    private sealed class Controller
        : ITaskController,
            ITaskLogSource,
            ITaskExecSource,
            ITaskUsageSource,
            IPortStatusSource,
            IContainerStatusSource,
            ITaskStatusNotifier
    {
        private readonly FakeExecutor _owner;
        private readonly string _id;
        private readonly FakeWork _work;
        private readonly ClusterTask _task;
        private readonly ITaskDependencies _dependencies;

        internal Controller(FakeExecutor owner, ClusterTask task, ITaskDependencies dependencies)
        {
            _owner = owner;
            _id = task.Id;
            _task = task;
            _dependencies = dependencies;
            if (!owner.World.TryGetValue(_id, out FakeWork? work))
            {
                owner.World[_id] = work = new FakeWork();
            }

            _work = work;
        }

        public event EventHandler? StatusChanged
        {
            add => _work.Changed += value;
            remove => _work.Changed -= value;
        }

        public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) => Call("update", () => _work.Updates++);

        public Task PrepareAsync(CancellationToken cancellationToken = default) => Call("prepare", () =>
            {
                _work.SecretSeen = _dependencies.GetSecret(_task.Spec.ResourceReferences.FirstOrDefault()?.ResourceId ?? "")?.Id;
                _work.IsPrepared = true;
            });

        public Task StartAsync(CancellationToken cancellationToken = default) => Call("start", () =>
            {
                Assert.False(_work.IsRemoved, "removed work must not be started");
                if (_work.Starts > 0)
                {
                    throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, "started before");
                }

                _owner.Starting();
                _work.Starts++;
                _work.IsRunning = true;
            });

        public async Task WaitAsync(CancellationToken cancellationToken = default)
        {
            await Call("wait", static () => { });
            await WaitUntilAsync(() => !_work.IsRunning, cancellationToken);
            if (_work.ExitCode is not 0)
            {
                throw new TaskExitException(_work.ExitCode ?? TaskExitException.UnknownExitCode);
            }
        }

        public async Task ShutdownAsync(CancellationToken cancellationToken = default)
        {
            await Call("shutdown", static () => { });
            if (_owner.HangsOnShutdown)
            {
                await WaitUntilAsync(static () => false, cancellationToken);
            }

            await TerminateAsync(cancellationToken);
        }

        public Task TerminateAsync(CancellationToken cancellationToken = default) => Call("terminate", () =>
            {
                if (_work.IsRunning)
                {
                    _work.Exit(143);
                }
            });

        public Task RemoveAsync(CancellationToken cancellationToken = default) => Call("remove", () =>
            {
                _work.IsRunning = false;
                _work.IsRemoved = true;
            });

        public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
            LogSubscriptionOptions options,
            [EnumeratorCancellation] CancellationToken cancellationToken = default
        )
        {
            _owner.RecordCall("logs", $"{_id} tail={options.Tail}");
            for (int i = 0; ; i++)
            {
                if (i >= _work.Lines.Count)
                {
                    if (!options.Follow)
                    {
                        yield break;
                    }

                    await WaitUntilAsync(() => i < _work.Lines.Count, cancellationToken);
                }

                yield return _work.Lines[i];
            }
        }

        public Task<ITaskExec> StartExecAsync(ExecStart start, CancellationToken cancellationToken = default)
        {
            if (_work.ExecFailure is { } failure)
            {
                return Task.FromException<ITaskExec>(failure);
            }

            _work.Execs.Add(new FakeExec(start) { StartToken = cancellationToken });
            return Task.FromResult<ITaskExec>(_work.Execs[^1]);
        }

        public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default) => Task.FromResult(_work.Measure());

        public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
            _owner.StatusFailure is { } failure
                ? Task.FromException<ContainerStatus?>(failure)
                : Task.FromResult(
                    _work.IsPrepared
                        ? new ContainerStatus
                        {
                            ContainerId = _id,
                            Pid = _work.Starts > 0 ? 7 : 0,
                            ExitCode = _work.ExitCode ?? 0,
                        }
                        : null
                );

        public Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default) => Task.FromResult(_work.Ports);

        public ValueTask DisposeAsync()
        {
            _owner.RecordCall("close", _id);
            return ValueTask.CompletedTask;
        }

        private Task Call(string call, Action action)
        {
            try
            {
                _owner.RecordCall(call, _id);
                action();
                return Task.CompletedTask;
            }
            catch (Exception e)
            {
                return Task.FromException(e);
            }
        }

        private async Task WaitUntilAsync(Func<bool> holds, CancellationToken cancellationToken)
        {
            cancellationToken = _owner.IgnoresCancellation ? CancellationToken.None : cancellationToken;
            while (!holds())
            {
                var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                void OnChanged(object? sender, EventArgs e) => changed.TrySetResult();
                _work.Changed += OnChanged;
                using CancellationTokenRegistration registration = cancellationToken.Register(() =>
                    changed.TrySetCanceled(cancellationToken)
                );
                try
                {
                    await changed.Task;
                }
                finally
                {
                    _work.Changed -= OnChanged;
                }
            }
        }
    }
}
