// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The store and other objects shared by a manager's components, which register themselves in <see cref="Parts"/>.</summary>
/// <param name="Options">The manager options.</param>
/// <param name="NodeId">The manager's node ID.</param>
/// <param name="Writer">The store writer.</param>
/// <param name="Admission">The admission pipeline that every service spec change must go through.</param>
/// <param name="Faults">Reports failing extensions to the log and the health check.</param>
/// <param name="Statuses">The cluster's managers and their status.</param>
/// <param name="Parts">The components that start and stop with the manager.</param>
/// <param name="Mailboxes">Creates mailboxes and provides the clock.</param>
/// <param name="Random">Generates seeds. Use it only during manager construction.</param>
/// <param name="Loggers">Creates loggers.</param>
/// <param name="Ids">Generates session and subscription IDs.</param>
/// <param name="Issuer">Signs certificates.</param>
internal record ManagerContext(
    SwarmManagerOptions Options,
    string NodeId,
    StoreWriter Writer,
    ServiceAdmission Admission,
    ExtensionFaults Faults,
    ManagerStatusList Statuses,
    StartStopList Parts,
    IMailboxFactory Mailboxes,
    SeededRandom Random,
    ILoggerFactory Loggers,
    IIdGenerator Ids,
    CertificateIssuer Issuer,
    TimeProvider Time
)
{
    public Mailbox CreateMailbox(string name) => Mailboxes.Create(name);

    /// <inheritdoc cref="IMailboxFactory.CreateDedicated"/>
    public Mailbox CreateDedicatedMailbox(string name) => Mailboxes.CreateDedicated(name);

    public ILogger CreateLogger<T>() => Loggers.CreateLogger<T>();

    /// <summary>Registers a built-in reactor, which is recreated for each leadership term.</summary>
    public void AddReactor(Mailbox mailbox, Func<IReactor> create) => Parts.Add(new ReactorRunner(create, Writer, mailbox, Faults));
}

/// <summary>
/// The components that start and stop with a manager. Both happen in registration order, so connections to other managers close before the
/// services that use them. Not thread-safe.
/// </summary>
internal sealed class StartStopList : IAsyncDisposable
{
    private readonly List<(Action Start, Func<ValueTask> Stop)> _items = [];

    /// <summary>Adds an item.</summary>
    /// <param name="start">Starts the item. It must return immediately.</param>
    /// <param name="stop">Stops the item. Called even if it never started.</param>
    public void Add(Action start, Func<ValueTask> stop) => _items.Add((start, stop));

    public T Add<T>(T item)
        where T : IStartable
    {
        Add(item.Start, item.DisposeAsync);
        return item;
    }

    public void Start() => _items.ForEach(static item => item.Start());

    public async ValueTask DisposeAsync()
    {
        foreach ((_, Func<ValueTask> stop) in _items)
        {
            await stop();
        }
    }
}

/// <summary>A service that runs from manager startup until it is disposed.</summary>
internal interface IStartable : IAsyncDisposable
{
    /// <summary>Starts the service without blocking.</summary>
    void Start();
}
