// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>
/// A member of the group in which Docker Engines exchange the content of overlay networks. Deterministic state machine without clock or I/O: an
/// adapter sends and receives the messages with <see cref="GossipCipher"/>. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// After each call, execute the results of <see cref="TakeOutputs"/>, and call <see cref="OnTimer"/> at <see cref="NextTimer"/>. Pass a time
/// that never goes back.
/// </para>
/// <para>
/// The protocols are SWIM, in the form of HashiCorp's memberlist, and Docker's NetworkDB. A wrong message of one member can harm all. So this
/// member is more careful than others: see the remarks of the options.
/// </para>
/// </remarks>
internal sealed partial class GossipMachine
{
    /// <summary>A member that knows others tries the entry points less often.</summary>
    private const int RareJoinFactor = 10;

    private static readonly TimeSpan ForgetInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstSyncDelay = TimeSpan.FromSeconds(1);

    private readonly GossipContext _context;
    private readonly MemberList _members;
    private readonly FailureDetector _prober;
    private readonly NetworkDatabase _database;
    private IReadOnlyList<IPEndPoint> _entryPoints = [];
    private DateTimeOffset? _nextNews;
    private DateTimeOffset? _nextSync;
    private DateTimeOffset? _nextJoin;
    private DateTimeOffset? _nextForget;
    private long _ignored;

    /// <summary>Creates a member. Call <see cref="Start"/> to join the group.</summary>
    /// <param name="options">The options. They are validated here.</param>
    /// <param name="seed">Seed for all random decisions. Each member needs another seed.</param>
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

    /// <summary>Gets the time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer =>
        _context.HasStopped ? null : Earliest(_nextNews, _nextSync, _nextJoin, _nextForget, _prober.NextTimer);

    /// <summary>Gets the other members, ordered by name, including members that do not respond.</summary>
    public IReadOnlyList<GossipMember> Members =>
        [.. _members.All.Select(static m => new GossipMember(m.Name, m.Record.Address, m.IsReachable, m.State != MemberState.Alive))];

    /// <summary>Gets counters.</summary>
    public GossipStatistics Statistics => new(_ignored, _context.Suspicions, _context.Refutations);

    /// <summary>
    /// Gets whether the others know that this member leaves, after <see cref="Leave"/>. True also if there is nobody to inform.
    /// </summary>
    public bool HasLeft => _members.Self.State == MemberState.Left && (_members.News.Count == 0 || !_members.Reachable.Any());

    /// <summary>Joins the group.</summary>
    public void Start(DateTimeOffset now) => Step(now, () =>
        {
            _prober.Start();
            _nextJoin = now;
            _nextSync = now + _context.Random.Vary(_context.Options.SyncInterval);
            _nextForget = now + ForgetInterval;
        });

    /// <summary>
    /// Sets the addresses through which this member joins. Use the addresses of all managers: if a manager is not a member itself, it forwards the
    /// connection to a member.
    /// </summary>
    public void SetEntryPoints(IReadOnlyList<IPEndPoint> addresses)
    {
        _entryPoints = addresses;
    }

    /// <summary>
    /// Sets the networks of this member and all its entries. The machine informs the others about the differences. After a restart with the same
    /// name, pass the complete content in the first call: entries that it does not contain are deleted.
    /// </summary>
    /// <param name="networks">The ids of the networks.</param>
    /// <param name="entries">The entries. Entries of other networks are ignored.</param>
    public void SetContent(IReadOnlyCollection<string> networks, IReadOnlyCollection<GossipEntry> entries, DateTimeOffset now)
    {
        Step(now, () => Synchronize(_database.SetContent(networks, entries)));
    }

    /// <summary>Gets the entries of the other members in a network. Entries of members that do not respond are not included.</summary>
    /// <param name="networkId">The id of the network. This member must belong to it.</param>
    /// <returns>The entries, ordered by table and key.</returns>
    public IReadOnlyList<GossipEntry> GetEntries(string networkId) => _database.GetEntries(networkId);

    /// <summary>
    /// Leaves the group. The others remove the entries of this member immediately. Continue to run the machine until <see cref="HasLeft"/>, for one
    /// second at most.
    /// </summary>
    public void Leave(DateTimeOffset now) => Step(now, () =>
        {
            _database.Leave();
            _members.Leave();
        });

    /// <summary>Runs everything that is due.</summary>
    public void OnTimer(DateTimeOffset now) => Step(now, () =>
        {
            _prober.OnTimer();
            if (now >= _nextNews)
            {
                _nextNews = null;
                SendNews();
            }

            if (_members.Self.State == MemberState.Left)
            {
                // Only the news about this is still sent.
                _nextSync = _nextJoin = _nextForget = null;
                return;
            }

            if (now >= _nextSync)
            {
                _nextSync = now + _context.Random.Vary(_context.Options.SyncInterval);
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
        if (_nextNews is null && HasNews())
        {
            _nextNews = now + _context.Options.NewsInterval;
        }
    }

    private void OnJoined(Member member)
    {
        if (!_members.Reachable.Any(m => m != member))
        {
            // Until now, nobody received the news of this member. The first member gets its state, but does not pass on its networks.
            AnnounceAll();
        }

        if (_tableRequests.Remove(member.Name, out (IReadOnlyList<string> Networks, ulong Time) request))
        {
            Respond(member, request.Networks, request.Time);
        }

        if (_database.GetCommonNetworks(member.Name).Count > 0)
        {
            // The member was lost for a time. Its entries are visible again, and it may have changed them.
            NotifyNetworks(member);
            SynchronizeWith(member);
        }
    }

    // The others accept the networks and entries of this member again as soon as they know that it is alive.
    private void OnDeclaredDead()
    {
        AnnounceAll();
        _nextSync = Earliest(_nextSync, _context.Now + _context.Random.Vary(FirstSyncDelay));
    }

    // Docker Engines ignore the networks of an unknown member. So both messages are sent together.
    private void AnnounceAll()
    {
        if (_members.Self.State != MemberState.Left)
        {
            _members.AnnounceSelf();
            _database.AnnounceNetworks();
        }
    }

    // Several members can join a network at the same time, before they know each other.
    private void OnAttached(NetworkTables tables)
    {
        if (!tables.IsSynchronized)
        {
            _nextSync = Earliest(_nextSync, _context.Now + _context.Random.Vary(FirstSyncDelay));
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

/// <summary>Another member, as this member sees it. Immutable.</summary>
/// <param name="IsReachable">Whether the member responds. If not, its entries are hidden.</param>
/// <param name="IsSuspected">Whether any member suspects it. It can still respond.</param>
internal sealed record GossipMember(string Name, IPEndPoint Address, bool IsReachable, bool IsSuspected);

/// <summary>Counters of a <see cref="GossipMachine"/> since its creation. Immutable.</summary>
/// <param name="IgnoredMessages">Messages that were malformed, too large, or had impossible values.</param>
/// <param name="Suspicions">How often this member suspected another member, and informed the others.</param>
/// <param name="Refutations">How often another member wrongly suspected this member.</param>
internal readonly record struct GossipStatistics(long IgnoredMessages, long Suspicions, long Refutations);
