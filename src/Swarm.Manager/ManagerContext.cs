// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The store and the other shared objects of one manager. Its parts use them and add themselves to <see cref="Parts"/>.</summary>
/// <param name="Options">The options of the manager.</param>
/// <param name="NodeId">The id of the manager's node.</param>
/// <param name="Writer">The writer of the store.</param>
/// <param name="Admission">The only way to change the spec of a service.</param>
/// <param name="Faults">Reports failing extensions to the log and the health check.</param>
/// <param name="Statuses">The managers of the cluster and their status.</param>
/// <param name="Parts">The parts that start and stop with the manager.</param>
/// <param name="Mailboxes">Creates mailboxes. Also provides the clock.</param>
/// <param name="Random">Creates seeds. Use it only while the manager is created.</param>
/// <param name="Loggers">Creates loggers.</param>
/// <param name="Ids">Creates ids of sessions and subscriptions.</param>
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

    /// <inheritdoc cref="IMailboxFactory.CreateVital"/>
    public Mailbox CreateVitalMailbox(string name) => Mailboxes.CreateVital(name);

    public ILogger CreateLogger<T>() => Loggers.CreateLogger<T>();

    /// <summary>Runs a new built-in reactor in each leadership term of this manager.</summary>
    public void AddReactor(Mailbox mailbox, Func<IReactor> create) =>
        Parts.Add(new ReactorRunner(mailbox.Name, create, Writer, mailbox, Faults));
}

/// <summary>
/// Everything that starts and stops with a manager. The items start, and later stop, in the order in which they were added. So connections
/// to other managers close before the services that use them. Not thread-safe.
/// </summary>
internal sealed class StartStopList : IAsyncDisposable
{
    private readonly List<(Action Start, Func<ValueTask> Stop)> _items = [];

    /// <summary>Adds an item.</summary>
    /// <param name="start">Starts the item. It must return immediately.</param>
    /// <param name="stop">Stops the item, also if it was not started.</param>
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

/// <summary>A service that works from the start of the manager until it is disposed.</summary>
internal interface IStartable : IAsyncDisposable
{
    /// <summary>Starts the work, and returns immediately.</summary>
    void Start();
}
