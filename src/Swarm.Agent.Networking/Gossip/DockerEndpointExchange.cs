// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking;

namespace Swarm.Agent.Networking;

/// <summary>Exchanges endpoints with Docker Engines, advertising this node's tasks and discovering their containers. Thread-safe.</summary>
/// <remarks>Discovered containers are represented as tasks, so the node handles them like those sent by the managers.</remarks>
internal sealed class DockerEndpointExchange : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LeaveTime = TimeSpan.FromSeconds(1);

    /// <summary>The time allowed for discovering all endpoints after startup.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);

    private readonly DockerGossipOptions _options;
    private readonly Mailbox _mailbox;
    private readonly Action _changed;
    private readonly ILogger _logger;
    private readonly GossipName _name;
    private readonly NetworkNamespace _machine = NetworkNamespace.OpenCurrent();
    private readonly ITimer _retry;
    private IReadOnlyList<EncryptionKey> _keys = [];
    private IReadOnlyList<IPEndPoint> _managers = [];
    private LocalContent? _content;
    private GossipTransport? _transport;
    private Task _closing = Task.CompletedTask;
    private volatile IReadOnlyList<NetworkChange> _items = [];
    private Phase _phase;
    private int _isContentRequested;
    private bool _isUpdatePending;
    private bool _isDisposed;

    private DockerEndpointExchange(DockerGossipOptions options, string directory, Action changed, Mailbox mailbox, ILogger logger)
    {
        _options = options;
        _changed = changed;
        _mailbox = mailbox;
        _logger = logger;
        _name = new GossipName(directory, logger);
        _retry = mailbox.Time.CreateTimer(
            static state => ((DockerEndpointExchange)state!).Post(static e => e.OnTimer()),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    private enum Phase
    {
        Closed,

        /// <summary>The port could not be opened, and the failure has already been logged.</summary>
        Failed,

        /// <summary>The port is open, but some endpoints may still be unknown.</summary>
        Settling,
        Settled,
    }

    /// <summary>Creates an instance in the calling thread's network namespace, if gossip is enabled.</summary>
    /// <param name="options">The options. The node's gossip name is stored in the state directory.</param>
    /// <param name="changed">Called on an arbitrary thread when the result of <see cref="GetItems"/> changes. Must not block.</param>
    /// <param name="mailboxes">Provides the mailbox and the clock.</param>
    /// <param name="loggers">Creates the logger.</param>
    /// <returns>The instance, or null if gossip is disabled.</returns>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public static DockerEndpointExchange? Create(
        NodeNetworksOptions options,
        Action changed,
        IMailboxFactory mailboxes,
        ILoggerFactory loggers
    )
    {
        options.DockerGossip.Validate();
        return options.HasDockerGossip
            ? new DockerEndpointExchange(
                options.DockerGossip,
                options.StateDirectory,
                changed,
                mailboxes.Create("docker-gossip"),
                loggers.CreateLogger<DockerEndpointExchange>()
            )
            : null;
    }

    /// <summary>Sets the network encryption keys. Gossip does not start until keys are available.</summary>
    /// <param name="keys">The cluster's keys for all subsystems.</param>
    public void SetKeys(IReadOnlyList<EncryptionKey> keys) =>
        Post(e =>
        {
            // Encrypt with the second-oldest key, so that a new key reaches every member before it is used.
            List<EncryptionKey> sorted =
            [
                .. keys.Where(static k => k.Subsystem == NetworkObjects.GossipKeySubsystem && k.Key.Length is 16 or 24 or 32)
                    .OrderBy(static k => k.LamportTime),
            ];
            if (sorted.Count > 1)
            {
                (sorted[0], sorted[1]) = (sorted[1], sorted[0]);
            }

            e._keys = sorted;
            if (sorted.Count > 0)
            {
                e._transport?.SetCipher(e.CreateCipher());
            }

            e.Update();
        });

    /// <summary>Sets the manager addresses through which this node discovers Docker Engines.</summary>
    /// <param name="addresses">The addresses, as HOST:PORT. Host names are ignored.</param>
    public void SetManagers(IReadOnlyList<string> addresses) =>
        Post(e =>
        {
            e._managers =
            [
                .. addresses
                    .Select(static a => IPEndPoint.TryParse(a, out IPEndPoint? address) ? address.Address : null)
                    .OfType<IPAddress>()
                    .Distinct()
                    .Select(a => new IPEndPoint(a, e._options.Port)),
            ];
            e._transport?.Machine.SetSeeds(e._managers);
        });

    /// <summary>
    /// Schedules a read of the node's tasks and related state. Call it after every change; rapid calls are coalesced. The first snapshot
    /// must be complete, because it replaces the endpoints that Docker retained across a restart.
    /// </summary>
    /// <param name="getContent">Returns the latest snapshot, or null if none is available yet. May be called on any thread.</param>
    public void ReadContent(Func<LocalContent?> getContent)
    {
        // The snapshot can be large, so avoid copying it per task when many stop together.
        if (Interlocked.Exchange(ref _isContentRequested, 1) == 0)
        {
            Post(e =>
            {
                Interlocked.Exchange(ref e._isContentRequested, 0);
                if (getContent() is { } content)
                {
                    e.SetContent(content);
                }
            });
        }
    }

    /// <summary>Gets the Docker hosts and containers on the networks from the last <see cref="ReadContent"/> call.</summary>
    /// <returns>Distinct <see cref="NetworkHost"/> and <see cref="NetworkTask"/> items.</returns>
    public IReadOnlyList<NetworkChange> GetItems() => _items;

    /// <summary>
    /// Leaves the gossip group and clears all state when the node leaves its cluster. Gossip resumes when new keys and content arrive.
    /// </summary>
    public void Clear()
    {
        // Don't let the next read be coalesced with one queued before this reset.
        Interlocked.Exchange(ref _isContentRequested, 0);
        Post(static e =>
        {
            e.Close(isLeaving: true);
            e._content = null;
            e._keys = [];
            e._items = [];
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _mailbox.InvokeAsync(() =>
        {
            _isDisposed = true;

            // Don't leave the group if tasks will outlive this process, because Docker must keep their endpoints.
            Close(isLeaving: _content is { Tasks.Count: 0 });
            return true;
        });
        await _closing;
        await _retry.DisposeAsync();
        _machine.Dispose();
    }

    private void Post(Action<DockerEndpointExchange> work) =>
        _mailbox.Post(() =>
        {
            if (!_isDisposed)
            {
                work(this);
            }
        });

    private void SetContent(LocalContent content)
    {
        bool isMoved = _content is { } before && !before.Address.Equals(content.Address);
        _items = _content is null ? content.Engines : _items;
        _content = content.WithRemovedServices(_content);
        if (isMoved)
        {
            Close();
        }

        Update();
        UpdateItems();
    }

    private GossipCipher CreateCipher() => new([.. _keys.Select(static k => k.Key.Memory)]);

    private void Update()
    {
        if (_content is not { } content || _keys.Count == 0)
        {
            return;
        }

        bool mustStart = _transport is null;
        if (mustStart && !TryOpen(content))
        {
            return;
        }

        _transport!.Machine.SetContent(
            [.. content.Networks.Select(static n => n.Network.Id)],
            DockerTables.ToEntries(_name.Get(), content),
            _transport.Now
        );
        if (mustStart)
        {
            _transport.Machine.Start(_transport.Now);
        }

        _transport.Execute();
    }

    private void OnTimer()
    {
        _phase = _phase == Phase.Settling ? Phase.Settled : _phase;
        Update();
        UpdateItems();
    }

    private bool TryOpen(LocalContent content)
    {
        if (!_closing.IsCompleted)
        {
            // The previous transport still holds the port.
            _retry.Change(TimeSpan.FromMilliseconds(100), Timeout.InfiniteTimeSpan);
            return false;
        }

        var options = new GossipOptions { Name = _name.Get(), Address = new IPEndPoint(content.Address, _options.Port) };
        ulong seed = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        GossipCipher cipher = CreateCipher();
        try
        {
            _transport = new GossipTransport(_options, _mailbox, new GossipMachine(options, seed), cipher, OnOutput, _machine);
        }
        catch (SocketException e)
        {
            cipher.Dispose();
            if (_phase != Phase.Failed)
            {
                GossipLog.PortNotOpened(_logger, _options.Port, e.Message);
            }

            _phase = Phase.Failed;
            _retry.Change(RetryDelay, Timeout.InfiniteTimeSpan);
            return false;
        }

        _phase = Phase.Settling;
        _retry.Change(SettleTime, Timeout.InfiniteTimeSpan);
        _transport.Machine.SetSeeds(_managers);
        GossipLog.Joined(_logger, options.Name, options.Address.ToString());
        return true;
    }

    private void OnOutput(GossipOutput output)
    {
        if (output is GossipOutput.NetworkChanged && !_isUpdatePending)
        {
            // Coalesce changes to multiple networks into one update.
            _isUpdatePending = true;
            Post(static e =>
            {
                e._isUpdatePending = false;
                e.UpdateItems();
            });
        }
        else if (output is GossipOutput.NameInUse)
        {
            GossipLog.NameReplaced(_logger, _name.Get());
            _name.Replace();
            Close();
            Post(static e => e.Update());
        }
    }

    private void UpdateItems()
    {
        if (_transport is not { } transport || _content is not { } content)
        {
            return;
        }

        IReadOnlyList<NetworkChange> items = DockerTables.ToItems(
            content.Networks.SelectMany(n => transport.Machine.GetEntries(n.Network.Id)),
            content
        );
        if (_phase == Phase.Settling)
        {
            // Keep containers known from before startup, so that their connections aren't interrupted.
            HashSet<string> current = [.. items.Select(DockerTables.GetId)];
            items = [.. items, .. _items.Where(i => !current.Contains(DockerTables.GetId(i)))];
        }

        if (!items.SequenceEqual(_items))
        {
            _items = items;
            _changed();
        }
    }

    private void Close(bool isLeaving = false)
    {
        if (_transport is not { } transport)
        {
            return;
        }

        _transport = null;
        _phase = Phase.Closed;
        if (isLeaving)
        {
            // Peers won't accept this name again.
            _name.Delete();
            transport.Machine.Leave(transport.Now);
            transport.Execute();
        }

        _closing = Task.Run(() => CloseAsync(transport, isLeaving));
    }

    private async Task CloseAsync(GossipTransport transport, bool isLeaving)
    {
        long start = _mailbox.Time.GetTimestamp();
        while (isLeaving && _mailbox.Time.GetElapsedTime(start) < LeaveTime && !await _mailbox.InvokeAsync(() => transport.Machine.HasLeft))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), _mailbox.Time);
        }

        await transport.DisposeAsync();
    }
}
