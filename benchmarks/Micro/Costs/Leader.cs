// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using Swarm.Tests;

namespace Micro.Costs;

/// <summary>The store and controllers of a leader with 1,000 nodes, with no disk or network. All work runs on the calling thread.</summary>
internal sealed class Leader : IDisposable
{
    private const int Nodes = 1_000;
    private const string ServiceId = "service";

    private readonly BenchmarkMailbox _mailbox = new();
    private readonly LocalProposer _log;
    private readonly StoreWriter _writer;
    private readonly SimulatedAgents? _agents;

    /// <summary>Starts the leader and creates the nodes.</summary>
    /// <param name="hasAgents">Whether agents run the tasks.</param>
    /// <param name="entries">An optional list that receives all log entries.</param>
    public Leader(bool hasAgents = false, List<StoreProposal>? entries = null)
    {
        _log = new LocalProposer(_mailbox);
        IProposer log = entries is null ? _log : new RecordingProposer(_log, entries);
        _writer = new StoreWriter(new StoreWriterOptions(), log, OrchestrationControllers.Default(), _mailbox, seed: 1);
        _writer.Start();
        _mailbox.RunAll();
        Run(static tx =>
        {
            for (int i = 0; i < Nodes; i++)
            {
                tx.Create(
                    new Node
                    {
                        Id = tx.Ids.NewId(),
                        Spec = new NodeSpec { Annotations = new Annotations { Name = $"node{i}" } },
                        Description = new NodeDescription { Hostname = $"node{i}" },
                        Status = new NodeStatus { State = NodeStatus.Types.State.Ready },
                    }
                );
            }
        });
        _agents = hasAgents ? new SimulatedAgents(_writer.Feed, Run) : null;
    }

    /// <summary>Gets the committed state.</summary>
    public StoreView State => _writer.Committed;

    /// <inheritdoc/>
    public void Dispose()
    {
        _agents?.Dispose();
        System.Threading.Tasks.Task done = _writer.DisposeAsync().AsTask();
        _log.Dispose();
        _mailbox.RunAll();
        done.GetAwaiter().GetResult();
    }

    /// <summary>Runs a command, then runs the controllers until they are idle.</summary>
    public void Run(Action<IStoreTransaction> command)
    {
        System.Threading.Tasks.Task done = _writer.SubmitAsync("benchmark", command);
        _mailbox.RunAll();
        if (!done.IsCompletedSuccessfully)
        {
            throw new InvalidOperationException("The command failed.", done.Exception);
        }
    }

    /// <summary>Runs the agents until they have nothing left to report.</summary>
    public void RunAgents() => _agents?.Run();

    /// <summary>Creates a service and verifies that all its tasks are assigned.</summary>
    public void CreateService(int tasks)
    {
        Run(tx =>
            tx.Create(
                new Service
                {
                    Id = ServiceId,
                    SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                    Spec = new ServiceSpec
                    {
                        Annotations = new Annotations { Name = "web" },
                        Task = new TaskSpec { Container = new ContainerSpec { Image = "web:1" } },
                        Replicated = new ReplicatedService { Replicas = (ulong)tasks },
                        Update = new UpdateConfig { Parallelism = 100, Monitor = new Duration() },
                    },
                }
            )
        );
        Require(tasks, static t => t.ObservedState() == TaskState.Assigned, "have a node");
    }

    /// <summary>
    /// Updates the service's image. With agents, tasks are replaced 100 at a time. Without agents, they are all replaced at once, and the
    /// new tasks are assigned but never started.
    /// </summary>
    public void UpdateService(int tasks)
    {
        Run(tx =>
        {
            Service service = tx.Get<Service>(ServiceId)!;
            TaskSpec task = service.Spec.Task;
            ServiceSpec spec = service.Spec.WithTask(task.WithContainer(task.Container.WithImage("web:2")));
            tx.Update(
                service
                    .WithSpec(_agents is null ? spec.WithUpdate(new UpdateConfig()) : spec)
                    .WithSpecVersion(new ObjectVersion { Index = tx.EntryIndex })
            );
        });
        RunAgents();
        TaskState goal = _agents is null ? TaskState.Assigned : TaskState.Running;
        Require(tasks, t => t.Spec.Container.Image == "web:2" && t.ObservedState() == goal, "were updated");
    }

    /// <summary>Removes the service and verifies that all its tasks have the desired state REMOVE.</summary>
    public void RemoveService(int tasks)
    {
        Run(static tx => tx.Remove<Service>(ServiceId));
        Require(tasks, static t => t.DesiredState == TaskState.Remove, "are marked for removal");
    }

    private void Require(int tasks, Func<ClusterTask, bool> isDone, string what)
    {
        int done = State.TasksByService(ServiceId).Count(isDone);
        if (done != tasks)
        {
            throw new InvalidOperationException($"{done} of {tasks} tasks {what}.");
        }
    }
}
