// SPDX-License-Identifier: Apache-2.0
namespace Load.AnonymousLoad;

/// <summary>Counters shared by all clients.</summary>
internal sealed class Counts
{
    public int Connections;

    public long Requests;

    public long Bytes;
}
