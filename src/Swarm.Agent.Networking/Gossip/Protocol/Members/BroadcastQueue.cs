// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>
/// Messages for all members. Each message is sent several times to random members, which pass it on. So it reaches all members with high
/// probability (Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol", 2002, §4.1). New
/// messages are sent first. Not thread-safe.
/// </summary>
/// <param name="maxMessages">The maximum number of messages. The message that was sent most often is dropped.</param>
/// <param name="maxBytes">The maximum size of a message. Larger messages do not fit into a packet, and are not added.</param>
internal sealed class BroadcastQueue(int maxMessages, int maxBytes)
{
    private const int SendFactor = 4;

    private readonly Dictionary<string, Item> _byName = new(StringComparer.Ordinal);
    private readonly SortedSet<Item> _order = [];
    private long _number;

    public int Count => _order.Count;

    /// <summary>Adds a message. It replaces the earlier message with the same name, because that one is obsolete.</summary>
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
    /// <param name="space">The free bytes in the packet. Reduced by the size of the messages.</param>
    /// <param name="overhead">The additional bytes for each message.</param>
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

        int maxSent = SendFactor * CountDigits(members);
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

    /// <summary>Returns the decimal logarithm of a number of members, rounded up, at least 1.</summary>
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
