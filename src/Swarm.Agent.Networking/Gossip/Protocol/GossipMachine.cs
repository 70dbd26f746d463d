// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>
/// Implements the gossip protocol that Docker Engines use to share overlay network state, as a deterministic state machine with no clock or
/// I/O. An adapter sends and receives the messages using <see cref="GossipCipher"/>. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>After each call, execute the results of <see cref="TakeOutputs"/>, and call <see cref="OnTimer"/> at <see cref="NextTimer"/>. The
/// times passed in must be monotonic.</para>
/// <para>The protocols are SWIM, as implemented by HashiCorp's memberlist, and Docker's NetworkDB. One bad message can disrupt the whole
/// group, so this implementation is more conservative than Docker's. See <c>MemberList</c> and <c>GossipOptions</c>.</para>
/// </remarks>
internal sealed partial class GossipMachine
{
    /// <summary>Multiplies the join interval once at least one peer is reachable.</summary>
    private const int RejoinIntervalFactor = 10;

    private static readonly TimeSpan ForgetInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstSyncDelay = TimeSpan.FromSeconds(1);

    private readonly GossipContext _context;
    private readonly MemberList _members;
    private readonly FailureDetector _prober;
    private readonly NetworkDatabase _database;
    private IReadOnlyList<IPEndPoint> _seeds = [];
    private DateTimeOffset? _nextGossip;
    private DateTimeOffset? _nextSync;
    private DateTimeOffset? _nextJoin;
    private DateTimeOffset? _nextForget;
    private long _ignored;

    /// <summary>Creates a member. Call <see cref="Start"/> to join the group.</summary>
    /// <param name="options">The gossip options.</param>
    /// <param name="seed">The random seed, which must differ between members.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    public GossipMachine(GossipOptions options, ulong seed)
    {
        options.Validate();
        _context = new GossipContext(options, seed);
        _members = new MemberList(_context)
        {
            Joined = OnJoined,
            Lost = OnLost,
            DeclaredDead = OnDeclaredDead,
        };
        _prober = new FailureDetector(_context, _members, ConnectToProbe);
        _database = new NetworkDatabase(_context, _members) { Attached = OnAttached };
    }

    /// <summary>Gets the time at which <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer =>
        _context.HasStopped ? null : Earliest(_nextGossip, _nextSync, _nextJoin, _nextForget, _prober.NextTimer);

    /// <summary>Gets the other members, including unresponsive ones, ordered by name.</summary>
    public IReadOnlyList<GossipMember> Members =>
        [.. _members.All.Select(static m => new GossipMember(m.Name, m.Record.Address, m.IsReachable, m.State != MemberState.Alive))];

    /// <summary>Gets the protocol counters.</summary>
    public GossipStatistics Statistics => new(_ignored, _context.Suspicions, _context.Refutations);

    /// <summary>Gets whether the <see cref="Leave"/> announcement has been broadcast or has nobody left to reach.</summary>
    public bool HasLeft => _members.Self.State == MemberState.Left && (_members.Broadcasts.Count == 0 || !_members.Reachable.Any());

    /// <summary>Joins the group.</summary>
    public void Start(DateTimeOffset now) => Step(now, () =>
        {
            _prober.Start();
            _nextJoin = now;
            _nextSync = now + _context.Random.AddJitter(_context.Options.SyncInterval);
            _nextForget = now + ForgetInterval;
        });

    /// <summary>
    /// Sets the addresses used to join the group. Pass all manager addresses, since a manager that is not a member forwards the connection
    /// to one that is.
    /// </summary>
    public void SetSeeds(IReadOnlyList<IPEndPoint> addresses)
    {
        _seeds = addresses;
    }

    /// <summary>
    /// Sets this member's networks and entries and gossips the changes. After restarting under the same name, pass the complete state in
    /// the first call, because omitted entries are deleted.
    /// </summary>
    /// <param name="networks">The network IDs.</param>
    /// <param name="entries">The entries. Those for unlisted networks are ignored.</param>
    public void SetContent(IReadOnlyCollection<string> networks, IReadOnlyCollection<GossipEntry> entries, DateTimeOffset now)
    {
        Step(now, () => Synchronize(_database.SetContent(networks, entries)));
    }

    /// <summary>Gets a network's entries that are owned by other reachable members.</summary>
    /// <param name="networkId">The ID of a network that this member belongs to.</param>
    /// <returns>The entries, ordered by table and key.</returns>
    public IReadOnlyList<GossipEntry> GetEntries(string networkId) => _database.GetEntries(networkId);

    /// <summary>
    /// Leaves the group, causing peers to remove this member's entries immediately. Keep running the state machine until
    /// <see cref="HasLeft"/> is true, for up to one second.
    /// </summary>
    public void Leave(DateTimeOffset now) => Step(now, () =>
        {
            _database.Leave();
            _members.Leave();
        });

    /// <summary>Runs any scheduled work that is due.</summary>
    public void OnTimer(DateTimeOffset now) => Step(now, () =>
        {
            _prober.OnTimer();
            if (now >= _nextGossip)
            {
                _nextGossip = null;
                SendBroadcasts();
            }

            if (_members.Self.State == MemberState.Left)
            {
                // After leaving, only the departure still needs to be gossiped.
                _nextSync = _nextJoin = _nextForget = null;
                return;
            }

            if (now >= _nextSync)
            {
                _nextSync = now + _context.Random.AddJitter(_context.Options.SyncInterval);
                SynchronizeAll();
            }

            if (now >= _nextJoin)
            {
                Join();
            }

            if (now >= _nextForget)
            {
                _nextForget = now + ForgetInterval;
                _database.Forget();
            }
        });

    /// <summary>Returns the outputs since the last call, in order, and clears the list.</summary>
    public IReadOnlyList<GossipOutput> TakeOutputs() => _context.TakeOutputs();

    private static DateTimeOffset? Earliest(params ReadOnlySpan<DateTimeOffset?> times)
    {
        DateTimeOffset? earliest = null;
        foreach (DateTimeOffset? time in times)
        {
            earliest = earliest is null || time < earliest ? time : earliest;
        }

        return earliest;
    }

    private void Step(DateTimeOffset now, Action work)
    {
        if (_context.HasStopped)
        {
            return;
        }

        _context.Now = now;
        work();
        if (_nextGossip is null && HasBroadcasts())
        {
            _nextGossip = now + _context.Options.GossipInterval;
        }
    }

    private void OnJoined(Member member)
    {
        if (!_members.Reachable.Any(m => m != member))
        {
            // This is our first peer, so nobody heard our earlier announcements. It receives our state but doesn't relay our networks.
            AnnounceAll();
        }

        if (_tableRequests.Remove(member.Name, out (IReadOnlyList<string> Networks, ulong Time) request))
        {
            Respond(member, request.Networks, request.Time);
        }

        if (_database.GetCommonNetworks(member.Name).Count > 0)
        {
            // The member was temporarily unreachable. Its entries are visible again and may have changed.
            NotifyNetworks(member);
            SynchronizeWith(member);
        }
    }

    // Peers accept our networks and entries again once they learn that we are alive.
    private void OnDeclaredDead()
    {
        AnnounceAll();
        _nextSync = Earliest(_nextSync, _context.Now + _context.Random.AddJitter(FirstSyncDelay));
    }

    // Send both announcements together, because Docker ignores the networks of unknown members.
    private void AnnounceAll()
    {
        if (_members.Self.State != MemberState.Left)
        {
            _members.AnnounceSelf();
            _database.AnnounceNetworks();
        }
    }

    // Schedule an early sync, since members can join a network simultaneously without knowing about each other.
    private void OnAttached(NetworkTables tables)
    {
        if (!tables.IsSynchronized)
        {
            _nextSync = Earliest(_nextSync, _context.Now + _context.Random.AddJitter(FirstSyncDelay));
        }
    }

    private void OnLost(Member member)
    {
        NotifyNetworks(member);
        if (member.State == MemberState.Left)
        {
            _database.RemoveMember(member.Name);
        }
    }

    private void NotifyNetworks(Member member)
    {
        foreach (string network in _database.GetCommonNetworks(member.Name))
        {
            _context.Add(new GossipOutput.NetworkChanged(network));
        }
    }
}

/// <summary>An immutable snapshot of a peer, as seen by this member.</summary>
/// <param name="IsReachable">Whether the member is responding. If not, its entries are hidden.</param>
/// <param name="IsSuspected">Whether any member suspects that it has failed. It may still be reachable.</param>
internal sealed record GossipMember(string Name, IPEndPoint Address, bool IsReachable, bool IsSuspected);

/// <summary>An immutable snapshot of the cumulative counters of a <see cref="GossipMachine"/>.</summary>
/// <param name="IgnoredMessages">The number of malformed, oversized or invalid messages.</param>
/// <param name="Suspicions">The number of times this member reported a peer as suspect.</param>
/// <param name="Refutations">The number of times this member refuted a false suspicion.</param>
internal readonly record struct GossipStatistics(long IgnoredMessages, long Suspicions, long Refutations);
