// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>
/// Queues messages for dissemination to all members, newest first. Each is sent several times to random members, which relay it, so that it
/// reaches everyone with high probability (Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership
/// Protocol", 2002, §4.1). Not thread-safe.
/// </summary>
/// <param name="maxMessages">The queue capacity. When it is reached, the most-transmitted message is dropped.</param>
/// <param name="maxBytes">The largest message size that fits in a packet. Larger messages are dropped.</param>
internal sealed class BroadcastQueue(int maxMessages, int maxBytes)
{
    private const int RetransmitFactor = 4;

    private readonly Dictionary<string, Item> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<Item> _order = [];
    private long _number;

    public int Count => _order.Count;

    /// <summary>Adds a message, superseding any queued message with the same name.</summary>
    public void Add(string name, ReadOnlyMemory<byte> message)
    {
        if (_byName.Remove(name, out Item? old))
        {
            _order.Remove(old);
        }

        if (message.Length > maxBytes)
        {
            return;
        }

        if (_order.Count >= maxMessages && _order.Max is { } last)
        {
            _order.Remove(last);
            _byName.Remove(last.Name);
        }

        var item = new Item(name, message, 0, ++_number);
        _byName.Add(name, item);
        _order.Add(item);
    }

    /// <summary>Takes messages that fit into a packet.</summary>
    /// <param name="messages">Receives the messages.</param>
    /// <param name="space">The bytes remaining in the packet, decremented as messages are taken.</param>
    /// <param name="overhead">The per-message overhead, in bytes.</param>
    /// <param name="members">The number of members.</param>
    public void Take(List<ReadOnlyMemory<byte>> messages, ref int space, int overhead, int members)
    {
        List<Item>? taken = null;
        foreach (Item item in _order)
        {
            if (space <= overhead || messages.Count == GossipWriter.MaxParts)
            {
                break;
            }

            if (item.Message.Length + overhead <= space)
            {
                messages.Add(item.Message);
                space -= item.Message.Length + overhead;
                (taken ??= []).Add(item);
            }
        }

        int maxSent = RetransmitFactor * CountDigits(members);
        foreach (Item item in taken ?? [])
        {
            _order.Remove(item);
            if (item.Sent + 1 < maxSent)
            {
                Item next = item with { Sent = item.Sent + 1 };
                _byName[item.Name] = next;
                _order.Add(next);
            }
            else
            {
                _byName.Remove(item.Name);
            }
        }
    }

    public void Clear()
    {
        _byName.Clear();
        _order.Clear();
    }

    /// <summary>Returns the number of decimal digits in a member count, as an approximation of log10.</summary>
    internal static int CountDigits(int members)
    {
        int digits = 1;
        for (long power = 10; power <= members; power *= 10)
        {
            digits++;
        }

        return digits;
    }

    private sealed record Item(string Name, ReadOnlyMemory<byte> Message, int Sent, long Number) : IComparable<Item>
    {
        public int CompareTo(Item? other)
        {
            int order = Sent.CompareTo(other!.Sent);
            return order != 0 ? order : other.Number.CompareTo(Number);
        }
    }
}
