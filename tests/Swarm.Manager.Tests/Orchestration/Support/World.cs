// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Swarm.Store.Internal;
using Availability = Swarm.Api.NodeSpec.Types.Availability;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>
/// A simulated cluster with the real writer and controllers but no processes. The test advances the clock. Simulated agents behave like
/// healthy ones unless the test says otherwise.
/// </summary>
internal sealed class World : IAsyncDisposable
{
    public const string Cluster = "cluster";

    public static readonly ServiceAdmission Admission = new(SwarmManager.DefaultFeatures, new ManagerStatusList());

    private readonly HashSet<string> _deaf = new(StringComparer.Ordinal);
    private readonly LocalProposer _local;
    private readonly FaultyProposer? _faulty;

    /// <summary>Creates a cluster.</summary>
    /// <param name="options">The controller options.</param>
    /// <param name="writer">The writer options. By default, every entry and object is verified.</param>
    /// <param name="faults">The seed for a log that loses entries and leadership, or null for a fault-free log.</param>
    /// <param name="more">Controllers to run in addition to the standard ones.</param>
    public World(
        OrchestrationOptions? options = null,
        StoreWriterOptions? writer = null,
        ulong? faults = null,
        params Func<IController>[] more
    )
        : this(StoreView.Empty, new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero), options, writer, faults, more) =>
        Do(tx =>
            tx.Create(
                new Cluster
                {
                    Id = Cluster,
                    Spec = new ClusterSpec
                    {
                        Annotations = new Annotations { Name = SwarmDefaults.ClusterName },
                        Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = 5 },
                    },
                }
            )
        );

    private World(
        StoreView start,
        DateTimeOffset now,
        OrchestrationOptions? options,
        StoreWriterOptions? writer,
        ulong? faults,
        Func<IController>[] more
    )
    {
        Time = new FakeTimeProvider(now);
        Mailbox = new ManualMailbox(Time);
        _faulty = faults is { } seed ? new FaultyProposer(Mailbox, seed) : null;
        _local = new LocalProposer(Mailbox, start.Index);
        IEnumerable<Func<IController>> standard = OrchestrationControllers
            .Default(options)
            .Select(create => (Func<IController>)(() => new EventRecorder(create(), Events)));
        IReadOnlyList<Func<IController>> controllers = [.. standard, .. more, () => new Probe(Changes)];
        writer ??= new StoreWriterOptions { DetectMutation = true, VerifyEntries = true };

        // Use a different seed so that the next leader does not generate the same IDs.
        Writer = new StoreWriter(
            writer,
            _faulty ?? (IProposer)_local,
            controllers,
            Mailbox,
            start.Index == 0 ? 42UL : 7UL + (1000 * start.Index),
            start: start
        );
        _deaf.UnionWith(start.All<Node>().Where(static n => n.Status?.State == NodeState.Down).Select(static n => n.Id));
        Writer.Start();
        Mailbox.Pump();
    }

    /// <summary>
    /// Creates a cluster from the state stored by an earlier leader. The first controllers run immediately. Agents on DOWN nodes report
    /// nothing.
    /// </summary>
    /// <param name="state">The stored state.</param>
    /// <param name="options">The controller options.</param>
    public static World Continue(StoreView state, DateTimeOffset now, OrchestrationOptions? options = null) =>
        new(state, now, options, null, null, []);

    public FakeTimeProvider Time { get; }

    public ManualMailbox Mailbox { get; }

    public StoreWriter Writer { get; }

    /// <summary>All changes to Head, in order.</summary>
    public List<StoreChange> Changes { get; } = [];

    /// <summary>The metric events that the standard controllers counted, in order.</summary>
    public List<string> Events { get; } = [];

    public StoreView View => Writer.Committed;

    /// <summary>
    /// The state a task reaches when told to run: RUNNING, a terminal state, or an earlier state in which it gets stuck. Batch job tasks
    /// run until the test reports that they have finished.
    /// </summary>
    public Func<ClusterTask, TaskState> OnRun { get; set; } = static _ => TaskState.Running;

    /// <summary>The state a task reaches before it may start: READY, or a terminal state if preparation fails.</summary>
    public Func<ClusterTask, TaskState> OnPrepare { get; set; } = static _ => TaskState.Ready;

    /// <summary>Whether a task stops on request.</summary>
    public Func<ClusterTask, bool> Stops { get; set; } = static _ => true;

    /// <summary>How many tasks the agents report in one command.</summary>
    public int ReportsPerCommand { get; init; } = 8;

    public int Writes => Changes.Count;

    public ValueTask DisposeAsync()
    {
        ValueTask done = Writer.DisposeAsync();
        Mailbox.Pump();
        _local.Dispose();
        _faulty?.Dispose();
        return done;
    }

    /// <summary>How many times leadership was lost.</summary>
    public int LeadershipLosses => _faulty?.TermsEnded ?? 0;

    /// <summary>Runs a command. If the log is faulty, retries until the command is applied.</summary>
    public void Do(Action<IStoreTransaction> command)
    {
        for (int attempt = 0; attempt < 1000; attempt++)
        {
            Task done = Writer.SubmitAsync("test", command, CancellationToken.None);
            Mailbox.Pump();
            for (int i = 0; i < 1000 && !done.IsCompleted; i++)
            {
                Time.Advance(TimeSpan.FromMilliseconds(10));
                Mailbox.Pump();
            }

            Assert.True(done.IsCompleted, "a command did not complete");
            SwarmException? rejection = done.Exception?.InnerException as SwarmException;
            if (done.IsCompletedSuccessfully || (_faulty is not null && rejection?.Code == SwarmErrorCode.AlreadyExists))
            {
                return;
            }

            Assert.True(
                _faulty is not null && rejection?.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown,
                done.Exception?.InnerException?.ToString()
            );
            Time.Advance(TimeSpan.FromMilliseconds(10));
            Mailbox.Pump();
        }

        Assert.Fail("no manager leads for long enough");
    }

    /// <summary>The manager steps down, then leads again one second later with fresh controllers.</summary>
    public void StartNewTerm()
    {
        ulong before = Writer.LeadingTerm;
        _local.StepDown(before, "test");
        Mailbox.Pump();
        Time.Advance(TimeSpan.FromSeconds(1));
        Mailbox.Pump();
        Assert.True(Writer.IsLeading && Writer.LeadingTerm > before);
    }

    public void AddNode(string id, Action<Node>? change = null)
    {
        var node = new Node
        {
            Id = id,
            Spec = new NodeSpec
            {
                Annotations = new Annotations { Name = id },
                Membership = NodeSpec.Types.Membership.Accepted,
            },
            Description = new NodeDescription
            {
                Hostname = id,
                Resources = new Resources { NanoCpus = 4_000_000_000, MemoryBytes = 8L << 30 },
            },
            Status = new NodeStatus { State = NodeState.Ready, Addr = "127.0.0.1" },
        };
        change?.Invoke(node);
        Do(tx => tx.Create(node));
    }

    public void AddNodes(int count)
    {
        for (int i = 1; i <= count; i++)
        {
            AddNode($"n{i}");
        }
    }

    public void ChangeNode(string id, Func<Node, Node> change) => Do(tx => tx.Update(change(tx.Get<Node>(id)!)));

    public void SetAvailability(string id, Availability availability) =>
        ChangeNode(id, n => n.WithSpec(n.Spec.WithAvailability(availability)));

    /// <summary>Drains a node with a deadline, as the control API does.</summary>
    public void Drain(string id, double? seconds = null) =>
        Do(tx =>
        {
            Node node = tx.Get<Node>(id)!;
            NodeSpec spec = DrainRules.WithDeadline(node.Spec, seconds is null ? null : TimeSpan.FromSeconds(seconds.Value), null);
            tx.Update(NodeCommands.ApplySpec(tx, node, spec.WithAvailability(Availability.Drain)));
        });

    /// <summary>Updates a service with all the rules applied, as the control API does.</summary>
    public void Edit(string id, Action<ServiceSpec> change) =>
        Do(tx =>
        {
            Service service = tx.Get<Service>(id)!;
            ServiceSpec spec = service.Spec.Clone();
            change(spec);
            Admission.Write(tx, new SpecRequest(SpecCause.Update, service, spec));
        });

    public void RollBack(string id) => Do(tx => Admission.Write(tx, Rollbacks.ToPrevious(tx.Get<Service>(id)!)));

    public void SetLabel(string id, string key, string value) =>
        ChangeNode(id, n =>
            n.WithSpec(
                n.Spec.WithAnnotations(
                    n.Spec.Annotations.WithLabels(new Dictionary<string, string>(StringComparer.Ordinal) { [key] = value })
                )
            )
        );

    /// <summary>The node reports that its host is shutting down. Its agent keeps running.</summary>
    public void Leave(string id) =>
        ChangeNode(id, n =>
            n.WithStatus(
                new NodeStatus { State = NodeState.Disconnected, Message = StatusText.Create("any words", StatusReason.NodeStopping) }
            )
        );

    /// <summary>Disconnects a node from its manager. The node enters the given state, and its agent stops reporting.</summary>
    public void TakeDown(string id, NodeState state = NodeState.Down)
    {
        _deaf.Add(id);
        ChangeNode(id, n => n.WithStatus(n.Status.WithState(state)));
    }

    public void BringBack(string id)
    {
        _deaf.Remove(id);
        ChangeNode(id, n => n.WithStatus(n.Status.WithState(NodeState.Ready)));
    }

    public void RemoveNode(string id) =>
        Do(tx =>
        {
            if (tx.Get<Node>(id) is null)
            {
                return; // An earlier attempt with an unknown outcome was applied.
            }

            foreach (ClusterTask task in tx.TasksByNode(id).ToList())
            {
                tx.Update(
                    task.WithStatus(
                        new ClusterTaskStatus
                        {
                            State = TaskState.Orphaned,
                            Timestamp = tx.Now,
                            Message = "node removed",
                        }
                    )
                );
            }

            tx.Remove<Node>(id);
        });

    public string CreateService(ServiceSpec spec)
    {
        string id = "svc-" + spec.Annotations.Name;
        bool isScheduled = BatchJobSchedule.Find(spec) is not null;
        Do(tx =>
            tx.Create(
                new Service
                {
                    Id = id,
                    Spec = spec,
                    SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                    JobStatus = !BatchJobRuns.IsBatchJob(spec)
                        ? null
                        : new JobStatus { JobIteration = new ObjectVersion(), LastExecution = isScheduled ? null : tx.Now },
                }
            )
        );
        return id;
    }

    /// <summary>Starts the next run of a job, as a forced update does.</summary>
    public void StartRun(string id) =>
        Do(tx => tx.Update(tx.Get<Service>(id)!.WithJobStatus(BatchJobRuns.StartNext(tx.Get<Service>(id)!, tx.Now))));

    public void UpdateService(string id, Func<ServiceSpec, ServiceSpec> change) =>
        Do(tx =>
        {
            Service service = tx.Get<Service>(id)!;
            tx.Update(
                service
                    .WithPreviousSpec(service.Spec)
                    .WithPreviousSpecVersion(service.SpecVersion)
                    .WithSpec(change(service.Spec))
                    .WithSpecVersion(new ObjectVersion { Index = tx.EntryIndex })
                    .WithUpdateStatus(null)
            );
        });

    public void Scale(string id, ulong replicas) => UpdateService(id, s => s.WithReplicas(replicas));

    public void RemoveService(string id) => Do(tx => tx.Remove<Service>(id));

    public void Report(string taskId, TaskState state, string error = "") => Do(tx => Report(tx, taskId, state, error));

    /// <summary>Runs the agents until they have nothing left to report, without advancing time.</summary>
    public void RunAgents()
    {
        for (int round = 0; round < 200; round++)
        {
            List<(ClusterTask Task, TaskState State)> reports = [];
            foreach (ClusterTask task in View.All<ClusterTask>())
            {
                if (task.NodeId.Length > 0 && !_deaf.Contains(task.NodeId) && NextState(task) is { } state)
                {
                    reports.Add((task, state));
                }
            }

            if (reports.Count == 0)
            {
                return;
            }

            foreach ((ClusterTask Task, TaskState State)[] batch in reports.Chunk(ReportsPerCommand))
            {
                Do(tx =>
                {
                    foreach ((ClusterTask task, TaskState state) in batch)
                    {
                        Report(tx, task.Id, state, "");
                    }
                });
            }
        }

        Assert.Fail("the agents and controllers do not become idle");
    }

    /// <summary>Advances the clock in steps of at most one second. The agents report after each step.</summary>
    public void Advance(double seconds)
    {
        var left = TimeSpan.FromSeconds(seconds);
        RunAgents();
        while (left > TimeSpan.Zero)
        {
            TimeSpan step = left < TimeSpan.FromSeconds(1) ? left : TimeSpan.FromSeconds(1);
            left -= step;
            Time.Advance(step);
            Mailbox.Pump();
            RunAgents();
        }
    }

    public Service Service(string id) => View.Get<Service>(id)!;

    public List<ClusterTask> Tasks(string serviceId) =>
        [
            .. View.TasksByService(serviceId)
                .OrderBy(static t => t.Slot)
                .ThenBy(static t => t.NodeId, StringComparer.Ordinal)
                .ThenBy(static t => t.Meta.CreatedAt.ToDateTimeOffset()),
        ];

    /// <summary>The tasks that should be running or preparing to run.</summary>
    public List<ClusterTask> MustRun(string serviceId) => Tasks(serviceId).FindAll(static t => t.DesiredState <= TaskState.Running);

    public ClusterTask MustRunIn(string serviceId, ulong slot) => Assert.Single(MustRun(serviceId), t => t.Slot == slot);

    public List<ClusterTask> Running(string serviceId) =>
        MustRun(serviceId).FindAll(static t => t.ObservedState() == TaskState.Running && t.DesiredState == TaskState.Running);

    public ClusterTask Get(string taskId) => View.Get<ClusterTask>(taskId)!;

    private TaskState? NextState(ClusterTask task)
    {
        TaskState state = task.ObservedState();
        if (state < TaskState.Assigned || state.IsTerminal())
        {
            return null;
        }

        if (task.DesiredState > TaskState.Complete)
        {
            return Stops(task) ? TaskState.Shutdown : null;
        }

        TaskState ready = state < TaskState.Ready ? OnPrepare(task) : TaskState.Ready;
        if (ready.IsTerminal())
        {
            return ready;
        }

        TaskState goal = task.DesiredState < TaskState.Running ? ready : OnRun(task);
        TaskState next = goal.IsTerminal() && state < TaskState.Starting ? TaskState.Starting : goal;
        return state < next ? next : null;
    }

    private static void Report(IStoreTransaction tx, string taskId, TaskState state, string error)
    {
        if (tx.Get<ClusterTask>(taskId) is not { } task || task.ObservedState() >= state)
        {
            return;
        }

        tx.Update(
            task.WithStatus(
                new ClusterTaskStatus
                {
                    State = state,
                    Timestamp = tx.Now,
                    AppliedAt = tx.Now,
                    AppliedBy = task.NodeId,
                    Err = error,
                    Message = "reported",
                }
            )
        );
    }
}
