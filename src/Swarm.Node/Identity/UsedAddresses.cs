// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Hosting.Internal;

/// <summary>The addresses that a node uses. Immutable.</summary>
/// <param name="Listen">As <see cref="NodeAddressOptions.Listen"/>.</param>
/// <param name="Advertise">As <see cref="NodeAddressOptions.Advertise"/>. Empty if there is none.</param>
/// <param name="DataPath">As <see cref="NodeAddressOptions.DataPath"/>. Empty if there is none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UsedAddresses(string Listen, string Advertise, string DataPath)
{
    internal bool HasListenPort => !Listen.EndsWith(":0", StringComparison.Ordinal);

    internal static UsedAddresses Of(SwarmNodeOptions options) =>
        new(options.Addresses.Listen, options.Addresses.Advertise ?? "", options.Addresses.DataPath ?? "");
}
