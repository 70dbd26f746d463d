// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The store and the other shared objects of one manager. Its parts use them and add themselves to <see cref="Parts"/>.</summary>
/// <param name="Options">The options of the manager.</param>
/// <param name="NodeId">The id of the manager's node.</param>
/// <param name="Writer">The writer of the store.</param>
/// <param name="Statuses">The managers of the cluster and their status.</param>
/// <param name="Parts">The parts that start and stop with the manager.</param>
/// <param name="Mailboxes">Creates mailboxes. Also provides the clock.</param>
/// <param name="Random">Creates seeds. Use it only while the manager is created.</param>
/// <param name="Loggers">Creates loggers.</param>
internal sealed record ManagerContext(
    SwarmManagerOptions Options,
    string NodeId,
    StoreWriter Writer,
    ManagerStatusList Statuses,
    StartStopList Parts,
    IMailboxFactory Mailboxes,
    SeededRandom Random,
    ILoggerFactory Loggers);
