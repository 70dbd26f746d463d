// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>Adds and removes members at run time.</summary>
public partial class RaftGroup
{
    private int _publishing;

    /// <summary>
    /// Adds a member. Start it with <see cref="RaftGroupOptions.Join"/>, before or after this call. It becomes a voter only after catching
    /// up, so it never blocks the group. If the member already exists, this call resumes an interrupted addition or updates its address.
    /// </summary>
    /// <param name="id">The new member's id, which must be nonzero and never used before.</param>
    /// <param name="address">Its address, such as <c>10.0.0.4:7001</c> or <c>host:7001</c>.</param>
    /// <param name="cancellationToken">Cancels the call. The member may still be added.</param>
    /// <returns>A task that completes when the member is a voter.</returns>
    /// <exception cref="RaftException">
    /// <see cref="RaftErrorCode.InvalidChange"/>: the host at this address is not waiting to join with this id, or another call removed the
    /// new member. Other codes: <see cref="RaftGroupOptions.RequestTimeout"/> elapsed, for example during a large state transfer. The
    /// transfer continues; retry with the same arguments to finish adding the member.
    /// </exception>
    /// <exception cref="ArgumentException">The id is 0, or belonged to a removed member.</exception>
    /// <exception cref="FormatException">The address is not valid.</exception>
    /// <exception cref="InvalidOperationException">This member has no address, so other members cannot connect to it.</exception>
    public virtual async Task AddMemberAsync(ulong id, string address, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfZero(id);
        ConfChange learner = RaftAddresses.CreateChange(ConfChangeType.AddLearnerNode, id, address);
        if (!Options.Members.ContainsKey(Options.Id))
        {
            throw new InvalidOperationException(
                $"The Raft group '{Name}' is not listening for other members. "
                    + $"Set {nameof(RaftGroupOptions)}.{nameof(RaftGroupOptions.Members)}[{Options.Id}] to this member's address and restart "
                    + "this application."
            );
        }

        using GroupCall call = BeginCall(cancellationToken);
        await CatchUpAsync(call);
        if (Machine.Addresses.IsRemoved(id))
        {
            throw new ArgumentException(
                $"member {id} was removed from the group, and its ID cannot be reused. Use a new ID and an empty directory.",
                nameof(id)
            );
        }

        if (!Members.ContainsKey(id))
        {
            try
            {
                await InviteAsync(id, address, call.Token);
            }
            catch (Exception) when (call.Token.IsCancellationRequested)
            {
                cancellationToken.ThrowIfCancellationRequested();
                throw new RaftException(
                    $"Member {id} did not respond at {address}. Start it with {nameof(RaftGroupOptions.Join)} = true, then try again.",
                    RaftErrorCode.ChangeNotAllowed
                );
            }

            await ExecuteAsync(GroupRequestKind.ChangeMember, learner.Encode(), call);
        }

        byte[] voter = RaftAddresses.CreateChange(ConfChangeType.AddNode, id, address).Encode();
        await ExecuteAsync(GroupRequestKind.ChangeMember, voter, call);
    }

    /// <summary>
    /// Removes a member, transferring leadership first if it is the leader. Has no effect if the member was already removed. A removed
    /// member no longer receives changes and should be shut down. Never reuse its id.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="cancellationToken">Cancels the call. The member may still be removed.</param>
    /// <returns>A task that completes when the member has been removed.</returns>
    /// <exception cref="RaftException">
    /// <see cref="RaftErrorCode.InvalidChange"/>: the member is the last voter. Other codes can be retried: there is no leader, the outcome
    /// is unknown, or too few other members are reachable.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The member never belonged to the group, or it lost its directory and rejoined with the new id given in the message.
    /// </exception>
    public virtual async Task RemoveMemberAsync(ulong id, CancellationToken cancellationToken = default)
    {
        using GroupCall call = BeginCall(cancellationToken);
        await CatchUpAsync(call);
        RaftAddresses addresses = Machine.Addresses;
        if (addresses.Members.ContainsKey(id))
        {
            // A removed member may never receive the entry that removes it, so it must not wait for it.
            byte[] change = new ConfChange(ConfChangeType.RemoveNode, id).Encode();
            await ExecuteAsync(GroupRequestKind.ChangeMember, change, call, waitForState: id != Id);
        }
        else if (addresses.IsRemoved(id) && Options.Members.TryGetValue(id, out string? address))
        {
            ulong newId = addresses.Members.FirstOrDefault(m => m.Value == address).Key;
            if (MemberBootstrap.IsReplacement(newId))
            {
                throw new ArgumentException(
                    $"member {id} lost its directory and rejoined as member {newId}. To remove it, remove member {newId}.",
                    nameof(id)
                );
            }
        }
        else if (!addresses.IsRemoved(id))
        {
            string members = string.Join(", ", addresses.Members.Keys);
            throw new ArgumentException($"the Raft group '{Name}' has no member {id}. Its members are {members}.", nameof(id));
        }
    }

    /// <summary>Runs a membership change on the leader, rejecting any that could break quorum.</summary>
    private async Task<object?> ChangeMemberAsync(RaftNode node, ConfChange change, CancellationToken stop)
    {
        RaftStatus status = await GetLeaderStatusAsync(node);
        if (
            change.Type == ConfChangeType.AddNode
            && status.Configuration.IsLearner(change.NodeId)
            && !MembershipRules.CanVote(status, change.NodeId)
        )
        {
            throw new RaftException(
                $"Member {change.NodeId} has not received the state yet. Check that it is running, then call AddMemberAsync again.",
                RaftErrorCode.ChangeNotAllowed,
                node.Id
            );
        }

        if (change.Type == ConfChangeType.RemoveNode && change.NodeId == node.Id)
        {
            if (MembershipRules.IsLastVoter(status, node.Id))
            {
                throw new RaftException(
                    $"Member {node.Id} is the last voting member, so it cannot be removed. Add another member first.",
                    RaftErrorCode.InvalidChange
                );
            }

            // Leave the removal to the next leader. If no other member is active, the caller retries.
            StartTransfer(node, status);
            throw new RaftException(
                $"Member {node.Id} is the leader, and no other member took over leadership in time. Try again later.",
                RaftErrorCode.Busy,
                node.Id
            );
        }

        ulong[] voters = MembershipRules.VotersAfter(status, change.Type, change.NodeId);
        bool keepsQuorum =
            voters.Length == status.Configuration.Voters.Count
            || await node.IsStoredByQuorumAsync(
                voters,
                ((AppliedEntry)(await node.ProposeAsync(default, stop))!).Index,
                CancellationToken.None
            );
        if (change.Type != ConfChangeType.RemoveNode && Machine.Addresses.IsRemoved(change.NodeId))
        {
            // Another call removed this member while it was being added. Without this check, it could be added back, or AddMemberAsync
            // could retry forever.
            throw new RaftException(
                $"Member {change.NodeId} was removed from the Raft group '{Name}', and its ID cannot be reused. "
                    + "Use a new ID and an empty directory.",
                RaftErrorCode.InvalidChange
            );
        }

        if (!keepsQuorum)
        {
            throw new RaftException(
                $"After this change, too few of members {string.Join(", ", voters)} would be reachable to form a quorum. "
                    + "Start the unreachable members first.",
                RaftErrorCode.ChangeNotAllowed,
                node.Id
            );
        }

        return await node.ChangeMembersAsync(change, stop);
    }

    private static async Task<RaftStatus> GetLeaderStatusAsync(RaftNode node)
    {
        RaftStatus status = await node.GetStatusAsync();
        return status.SoftState.Role == RaftRole.Leader
            ? status
            : throw new RaftException(RaftErrorCode.NotLeader, status.SoftState.Leader);
    }

    /// <summary>Starts a leadership transfer to the most up-to-date voter. Returns false if no other voter is active.</summary>
    private static bool StartTransfer(RaftNode node, RaftStatus status)
    {
        ulong next = MembershipRules.FindSuccessor(status);
        if (next != 0 && status.TransferTarget == 0)
        {
            node.TransferLeadership(next);
        }

        return next != 0;
    }

    private async Task TransferLeadershipAsync(RaftNode node, CancellationToken stop)
    {
        try
        {
            if (StartTransfer(node, await node.GetStatusAsync(CancellationToken.None)))
            {
                using var timer = new CancellationTokenSource(node.ElectionTimeout, Time);
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop, timer.Token);
                while (node.Leader == node.Id || node.Leader == 0)
                {
                    await Task.Delay(RetryDelay, Time, limit.Token);
                }

                // Wait for the new leader to commit in-flight commands, so that their callers get results.
                await node.ReadBarrierAsync(limit.Token);
            }
        }
        catch (Exception e) when (e is RaftException or OperationCanceledException)
        {
            // The other members will hold an election instead.
        }
    }

    /// <summary>Records this member's address in the log if it has changed.</summary>
    private async Task PublishAddressAsync()
    {
        if (
            !Options.Members.TryGetValue(Options.Id, out string? address)
            || !Members.TryGetValue(Id, out string? known)
            || known == address
            || Interlocked.Exchange(ref _publishing, 1) != 0
        )
        {
            return;
        }

        try
        {
            await ExecuteAsync(
                GroupRequestKind.ChangeMember,
                RaftAddresses.CreateChange(ConfChangeType.UpdateNode, Id, address).Encode(),
                CancellationToken.None
            );
        }
        catch (Exception e) when (e is RaftException or InvalidOperationException or OperationCanceledException)
        {
            // AnnounceAddressAsync retries.
        }
        catch (Exception e)
        {
            GroupLog.AddressNotPublished(_logger, Name, e);
        }

        Volatile.Write(ref _publishing, 0);
    }
}
