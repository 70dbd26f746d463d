// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Store.Tests.Support;

/// <summary>A writer in simulated time, with all checks enabled.</summary>
internal sealed class WriterWorld
{
    public WriterWorld(
        IReadOnlyList<Func<IController>>? controllers = null,
        Action<StoreWriterOptions>? configure = null,
        Func<Mailbox, IProposer>? proposer = null,
        ulong seed = 1
    )
    {
        Loop = new(seed);
        SimulatedHost host = Loop.AddHost("manager");
        Mailbox = host.Create("writer");
        Client = host.Create("client");
        var options = new StoreWriterOptions { DetectMutation = true, VerifyEntries = true };
        configure?.Invoke(options);
        IProposer log = proposer?.Invoke(host.Create("log")) ?? Manual;
        Writer = new(options, log, controllers ?? [], Mailbox, seed) { Logger = Log };
        Writer.Start();
    }

    public RecordingLogger Log { get; } = new();

    public SimulationLoop Loop { get; }

    public Mailbox Mailbox { get; }

    public Mailbox Client { get; }

    public ManualProposer Manual { get; } = new();

    public StoreWriter Writer { get; }

    /// <summary>Runs everything that can run without advancing time.</summary>
    public void Settle() => Loop.RunFor(TimeSpan.Zero);

    /// <summary>Starts a leadership term on the manual log.</summary>
    public WriterWorld Lead(ulong term = 1)
    {
        Manual.Begin(term);
        Settle();
        return this;
    }

    public void CommitNext()
    {
        Manual.CommitNext();
        Settle();
    }

    /// <summary>Submits a command that returns the object with the given ID once its entry is committed.</summary>
    public Task<Service?> Write(Action<IStoreTransaction> write, string answerId = "") => Writer.SubmitAsync<Service?>("test", tx =>
        {
            write(tx);
            return r => r.Get<Service>(answerId);
        });

    public static SwarmErrorCode Rejected(Task task)
    {
        Assert.True(task.IsFaulted, $"the task is {task.Status}");
        return Assert.IsType<SwarmException>(task.Exception!.InnerException).Code;
    }
}
