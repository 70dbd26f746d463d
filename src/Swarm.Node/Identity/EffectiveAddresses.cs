// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Hosting.Internal;

/// <summary>The addresses that a node uses. Immutable.</summary>
/// <param name="Listen">The listen address. See <see cref="NodeAddressOptions.Listen"/>.</param>
/// <param name="Advertise">The advertised address, or empty if none. See <see cref="NodeAddressOptions.Advertise"/>.</param>
/// <param name="DataPath">The data path address, or empty if none. See <see cref="NodeAddressOptions.DataPath"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record EffectiveAddresses(string Listen, string Advertise, string DataPath)
{
    internal bool HasListenPort => !Listen.EndsWith(":0", StringComparison.Ordinal);

    internal static EffectiveAddresses Of(SwarmNodeOptions options) =>
        new(options.Addresses.Listen, options.Addresses.Advertise ?? "", options.Addresses.DataPath ?? "");
}
