// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Dns;

// The guest compiles the rest of this folder, and has no meter.
internal sealed partial class DnsCounters
{
    static partial void CountQuery(string result) => NetworkingMeter.CountQuery(result);

    static partial void CountUnresolvedQuery() => NetworkingMeter.CountUnresolvedQuery();
}
