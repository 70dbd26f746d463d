// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Tasks;
using Swarm.Core;

namespace Swarm.Agent.Requests;

/// <summary>Shares layers, file sets and mailboxes among <see cref="DataCall"/>s. Runs only in the agent's mailbox.</summary>
/// <remarks>To avoid deadlocks, a call takes layers first, then a file set, and a mailbox last.</remarks>
internal sealed class DataLocks(TaskScope scope, Func<string, Mailbox> createMailbox)
{
    private readonly Dictionary<string, DataCall> _holders = new(StringComparer.Ordinal);
    private readonly Dictionary<DataCall, string[]> _wanted = [];
    private readonly Dictionary<string, Mailbox> _mailboxes = new(StringComparer.Ordinal);

    /// <summary>Waits for the right to write a layer. An earlier writer gives way, because its stream may be broken without knowing.</summary>
    public Task LockLayerAsync(DataCall call, string id)
    {
        string key = $"layer {id}";
        _holders.GetValueOrDefault(key)?.Abort("another request is writing the same layer");
        return LockAnyAsync(call, [key]);
    }

    public Task LockSetAsync(DataCall call, string set) => LockAnyAsync(call, [set]);

    /// <summary>Waits for a mailbox to compress, encrypt and hash in, and gives it to the call.</summary>
    /// <param name="pool">The kind of work. Reads and writes must not share one, or two nodes that copy to each other could deadlock.</param>
    /// <param name="size">How many calls of this kind can work at once.</param>
    public async Task TakeMailboxAsync(DataCall call, string pool, int size)
    {
        string key = await LockAnyAsync(call, [.. Enumerable.Range(0, size).Select(number => $"{pool}-{number}")]);
        call.Mailbox = _mailboxes.GetValueOrDefault(key) ?? (_mailboxes[key] = createMailbox(key));
    }

    /// <summary>Adds up the steps of the calls that this one is waiting for.</summary>
    public long CountStepsAhead(DataCall call) =>
        _wanted.GetValueOrDefault(call, []).Sum(key => _holders.GetValueOrDefault(key)?.Steps ?? 0);

    public void Release(DataCall call)
    {
        _wanted.Remove(call);
        _holders.Where(held => held.Value == call).ToList().ForEach(held => _holders.Remove(held.Key));
        scope.Notify();
    }

    private async Task<string> LockAnyAsync(DataCall call, string[] keys)
    {
        _wanted[call] = keys;
        string? free;
        do
        {
            await call.UntilAsync(scope, () => !keys.All(_holders.ContainsKey));
            free = keys.FirstOrDefault(key => !_holders.ContainsKey(key));
        } while (free is null);

        _wanted.Remove(call);
        _holders[free] = call;
        return free;
    }
}
