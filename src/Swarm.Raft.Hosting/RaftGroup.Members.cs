// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>Adds and removes members at run time.</summary>
public partial class RaftGroup
{
    private int _publishing;

    /// <summary>
    /// Adds a member. Start its program with <see cref="RaftGroupOptions.Join"/>, before or after this call. First the new member receives
    /// the complete state. Only then can it vote, so it never blocks the group. If the member already exists, this call continues an
    /// interrupted addition or changes the address.
    /// </summary>
    /// <param name="id">The id of the new member: not 0, and never used before.</param>
    /// <param name="address">Its address, such as <c>10.0.0.4:7001</c> or <c>host:7001</c>.</param>
    /// <param name="cancellationToken">Cancels the call. The member may still be added.</param>
    /// <returns>A task that ends when the member can vote.</returns>
    /// <exception cref="RaftException">
    /// <see cref="RaftErrorCode.InvalidChange"/>: the host at this address does not wait to join with this id, or another call removed the
    /// new member. Other codes: <see cref="RaftGroupOptions.RequestTimeout"/> elapsed, for example while the member was still receiving a
    /// large state. The transfer continues; call this method again with the same arguments to finish adding the member.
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
                $"The Raft group '{Name}' has no port for other members. Set {nameof(RaftGroupOptions)}.{nameof(RaftGroupOptions.Members)}[{Options.Id}] to the "
                    + "address of this member, and start this program again."
            );
        }

        using GroupCall call = BeginCall(cancellationToken);
        await CatchUpAsync(call);
        if (Machine.Addresses.IsRemoved(id))
        {
            throw new ArgumentException(
                $"member {id} was removed from the group, and its id must not be used again. Use a new id and an empty directory.",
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
    /// Removes a member. If it is the leader, it first transfers its leadership. Has no effect if the member was already removed. Stop the
    /// program of the removed member: it no longer receives changes. Its id must never be used again.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="cancellationToken">Ends the wait. The member can still be removed.</param>
    /// <returns>A task that ends when the member is removed.</returns>
    /// <exception cref="RaftException">
    /// <see cref="RaftErrorCode.InvalidChange"/>: it is the last member that can vote. Other codes: there is no leader, the outcome is
    /// unknown, or too few of the other members are reachable. Then call this method again.
    /// </exception>
    /// <exception cref="ArgumentException">The group never had this member. Or the member lost its directory, and its program returned with
    /// another id: the message contains it.</exception>
    public virtual async Task RemoveMemberAsync(ulong id, CancellationToken cancellationToken = default)
    {
        using GroupCall call = BeginCall(cancellationToken);
        await CatchUpAsync(call);
        RaftAddresses addresses = Machine.Addresses;
        if (addresses.Members.ContainsKey(id))
        {
            // A removed member may never receive its own removal, so it must not wait for that.
            byte[] change = new ConfChange(ConfChangeType.RemoveNode, id).Encode();
            await ExecuteAsync(GroupRequestKind.ChangeMember, change, call, waitForState: id != Id);
        }
        else if (addresses.IsRemoved(id) && Options.Members.TryGetValue(id, out string? address))
        {
            ulong newId = addresses.Members.FirstOrDefault(m => m.Value == address).Key;
            if (MemberStart.IsReplacement(newId))
            {
                throw new ArgumentException(
                    $"member {id} lost its directory, and its program returned as member {newId}. "
                        + $"To remove this program, remove member {newId}.",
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

    /// <summary>Changes a member on the leader. Rejects changes that could block the group.</summary>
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
                    $"Member {node.Id} is the last member that can vote, so it cannot be removed. Add another member first.",
                    RaftErrorCode.InvalidChange
                );
            }

            // The next leader removes this member. If no other member is active now, the caller tries again.
            StartTransfer(node, status);
            throw new RaftException(
                $"Member {node.Id} is the leader, and no other member could replace it in time. Try again later.",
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
            // Another call removed this member while it was being added. Without this check, the member could return, or AddMemberAsync
            // would try forever.
            throw new RaftException(
                $"Member {change.NodeId} was removed from the Raft group '{Name}', and its id must not be used again. Use a new id and an empty directory.",
                RaftErrorCode.InvalidChange
            );
        }

        if (!keepsQuorum)
        {
            throw new RaftException(
                $"After this change, too few of the members {string.Join(", ", voters)} would be reachable for a majority. First start their programs.",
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

    /// <summary>Transfers the leadership to the voter with the most entries. Returns false if no other voter is active.</summary>
    private static bool StartTransfer(RaftNode node, RaftStatus status)
    {
        ulong next = MembershipRules.FindSuccessor(status);
        if (next != 0 && status.TransferTarget == 0)
        {
            node.TransferLeadership(next);
        }

        return next != 0;
    }

    private static async Task TransferLeadershipAsync(RaftNode node, CancellationToken stop)
    {
        try
        {
            if (StartTransfer(node, await node.GetStatusAsync(CancellationToken.None)))
            {
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
                limit.CancelAfter(node.ElectionTimeout);
                while (node.Leader == node.Id || node.Leader == 0)
                {
                    await Task.Delay(RetryDelay, limit.Token);
                }

                // The new leader commits the commands in progress. Wait until their callers have the results.
                await node.ReadBarrierAsync(limit.Token);
            }
        }
        catch (Exception e) when (e is RaftException or OperationCanceledException)
        {
            // The other members elect a leader themselves.
        }
    }

    /// <summary>Stores the address of this member in the log, if it has changed since the last start.</summary>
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
