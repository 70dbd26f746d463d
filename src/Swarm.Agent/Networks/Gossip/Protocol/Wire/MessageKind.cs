// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Gossip;

/// <summary>The first byte of a message between members. The numbers are those of HashiCorp's memberlist, which Docker Engines use.</summary>
internal enum MessageKind : byte
{
    Ping = 0,
    IndirectPing = 1,
    Ack = 2,
    Suspect = 3,
    Alive = 4,
    Dead = 5,
    Exchange = 6,
    Compound = 7,
    Data = 8,
    Compressed = 9,
    Encrypted = 10,
    Nack = 11,
    Checksum = 12,
    Error = 13,
}
