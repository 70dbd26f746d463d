// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using ClientSet = System.Collections.Concurrent.ConcurrentDictionary<string, Swarm.SignalR.LocalClient>;

namespace Swarm.SignalR;

/// <summary>Tracks a hub's local connections, groups and users. This type is thread-safe.</summary>
internal sealed class LocalClients(ILogger logger)
{
    private static readonly ClientSet NoClients = new(concurrencyLevel: 1, capacity: 1);

    private readonly Lock _changes = new();
    private readonly ClientSet _all = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, ClientSet> _groups = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, ClientSet> _users = new(StringComparer.Ordinal);

    public HubConnectionContext? Find(string connectionId) => _all.GetValueOrDefault(connectionId)?.Connection;

    public void Add(HubConnectionContext connection)
    {
        var client = new LocalClient(connection, logger);
        lock (_changes)
        {
            _all[connection.ConnectionId] = client;
            if (client.User is { } user)
            {
                Join(_users, user, client);
            }
        }
    }

    public void Remove(string connectionId)
    {
        lock (_changes)
        {
            if (_all.TryRemove(connectionId, out LocalClient? client))
            {
                Leave(_users, client.User ?? "", connectionId);
                client.Groups.ToList().ForEach(group => Leave(_groups, group, connectionId));
            }
        }
    }

    /// <returns>False if the connection is not on this host.</returns>
    public bool TryChangeGroup(Envelope change)
    {
        string connectionId = change.Targets[0];
        string group = change.Targets[1];
        lock (_changes)
        {
            if (!_all.TryGetValue(connectionId, out LocalClient? client))
            {
                return false;
            }

            if (change.Kind == EnvelopeKind.AddToGroup)
            {
                client.Groups.Add(group);
                Join(_groups, group, client);
            }
            else
            {
                client.Groups.Remove(group);
                Leave(_groups, group, connectionId);
            }

            return true;
        }
    }

    /// <summary>Sends a message to its targets without awaiting the writes, so that a slow client can't delay the others.</summary>
    public void Send(Envelope envelope)
    {
        var message = new SerializedHubMessage(envelope.Payloads);
        int bytes = envelope.PayloadBytes;
        HashSet<string>? excluded = envelope.Excluded.Length == 0 ? null : [.. envelope.Excluded];
        if (envelope.Kind == EnvelopeKind.ToAll)
        {
            WriteAll(_all);
            return;
        }

        foreach (string target in envelope.Targets.Length == 1 ? envelope.Targets : envelope.Targets.Distinct())
        {
            if (envelope.Kind is EnvelopeKind.ToGroups or EnvelopeKind.ToUsers)
            {
                WriteAll((envelope.Kind == EnvelopeKind.ToGroups ? _groups : _users).GetValueOrDefault(target));
            }
            else
            {
                _ = _all.GetValueOrDefault(target)?.WriteAsync(message, bytes);
            }
        }

        void WriteAll(ClientSet? clients)
        {
            foreach ((string id, LocalClient client) in clients ?? NoClients)
            {
                _ = excluded?.Contains(id) == true ? null : client.WriteAsync(message, bytes);
            }
        }
    }

    private static void Join(ConcurrentDictionary<string, ClientSet> sets, string name, LocalClient client) =>
        sets.GetOrAdd(name, static _ => new ClientSet(concurrencyLevel: 1, capacity: 1))[client.Connection.ConnectionId] = client;

    private static void Leave(ConcurrentDictionary<string, ClientSet> sets, string name, string connectionId)
    {
        if (sets.TryGetValue(name, out ClientSet? set) && set.TryRemove(connectionId, out _) && set.IsEmpty)
        {
            sets.TryRemove(name, out _);
        }
    }
}

/// <summary>A local client connection. Relies on SignalR to keep pending writes in order.</summary>
internal sealed class LocalClient(HubConnectionContext connection, ILogger logger)
{
    private const int MaxQueuedBytes = 32 * 1024 * 1024;
    private const int WriteOverheadBytes = 500;

    private long _queuedBytes;
    private int _isClosed;

    public HubConnectionContext Connection => connection;

    public string? User { get; } = connection.UserIdentifier;

    public HashSet<string> Groups { get; } = [];

    public async Task WriteAsync(SerializedHubMessage message, int bytes)
    {
        try
        {
            if (Interlocked.Add(ref _queuedBytes, bytes + WriteOverheadBytes) <= MaxQueuedBytes && Volatile.Read(ref _isClosed) == 0)
            {
#pragma warning disable RS0030 // The caller's context may not outlive its request.
                await connection.WriteAsync(message).ConfigureAwait(false);
#pragma warning restore RS0030
            }
            else if (Interlocked.Exchange(ref _isClosed, 1) == 0)
            {
                // Disconnect rather than drop messages silently, so that the client notices and can reconnect.
                BackplaneLog.ClientTooSlow(logger, connection.ConnectionId);
                connection.Features.Get<Microsoft.AspNetCore.Connections.Features.IConnectionLifetimeFeature>()?.Abort();
                connection.Abort();
            }
        }
        catch (Exception e)
        {
            BackplaneLog.WriteFailed(logger, connection.ConnectionId, e);
        }
        finally
        {
            Interlocked.Add(ref _queuedBytes, -(bytes + WriteOverheadBytes));
        }
    }
}
