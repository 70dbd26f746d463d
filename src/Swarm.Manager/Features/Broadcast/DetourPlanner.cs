// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Appoints forwarders for callers that can't reach a relay that others can. A dead relay has no readers, so it needs no detour. Performs
/// no I/O and is not thread-safe.
/// </summary>
/// <param name="callers">The relay's open calls, oldest first.</param>
internal sealed class DetourPlanner(List<RelayCaller> callers)
{
    private const int MaxForwarders = 4;

    // Hosts do not all notice at the same moment that a manager has stopped or joined. Neither should start a detour.
    private static readonly TimeSpan LostRelayGrace = BroadcastLimits.Tick;
    private static readonly TimeSpan NewRelayGrace = TimeSpan.FromSeconds(3);

    private bool _hasChanged;

    /// <summary>Gets whether any caller can't reach a relay that another caller can.</summary>
    public bool HasBrokenPath { get; private set; }

    public void SetRelays(RelayCaller caller, IEnumerable<string> relays, TimeSpan now)
    {
        List<string> current = [.. relays];
        foreach (string lost in caller.Relays.Except(current).Take(BroadcastLimits.MaxRelays - caller.DetourDue.Count))
        {
            caller.DetourDue[lost] = now + LostRelayGrace;
        }

        caller.Relays = current;
        _hasChanged = true;
    }

    public void OnCallerClosed() => _hasChanged = true;

    public void Tick(TimeSpan now)
    {
        if (_hasChanged || HasBrokenPath)
        {
            _hasChanged = false;
            AppointForwarders(FindUnreachableRelays(now));
        }
    }

    private HashSet<string> FindUnreachableRelays(TimeSpan now)
    {
        List<string> live = [.. callers.SelectMany(static caller => caller.Relays).Distinct().Take(BroadcastLimits.MaxRelays)];
        HashSet<string> unreachable = [];
        foreach (RelayCaller caller in callers.Where(static caller => caller.Relays.Count > 0))
        {
            List<string> missing = [.. live.Except(caller.Relays)];
            caller.DetourDue = missing.ToDictionary(static id => id, id => caller.DetourDue.GetValueOrDefault(id, now + NewRelayGrace));
            List<string> overdue = missing.FindAll(id => caller.DetourDue[id] <= now);
            bool isDetoured = overdue.Count > 0;
            caller.NeedsResponse |= isDetoured != caller.IsDetoured;
            caller.IsDetoured = isDetoured;
            unreachable.UnionWith(overdue);
        }

        HasBrokenPath = callers.Exists(static caller => caller.DetourDue.Count > 0);
        return unreachable;
    }

    // The oldest calls come first. If forwarding stalls a connection, its host reconnects at the end of the list, and another takes over.
    private void AppointForwarders(HashSet<string> unreachable)
    {
        int count = 0;
        foreach (RelayCaller caller in callers)
        {
            bool isForwarder = count < MaxForwarders && unreachable.Overlaps(caller.Relays);
            caller.NeedsResponse |= isForwarder && !caller.IsForwarder;
            caller.IsForwarder = isForwarder;
            if (isForwarder)
            {
                count++;
                unreachable.ExceptWith(caller.Relays);
            }
        }
    }
}
