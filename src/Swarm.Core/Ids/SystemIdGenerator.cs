// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Generates IDs using the operating system's random number generator. Thread-safe.</summary>
[Experimental("SWARM001")]
public sealed class SystemIdGenerator : IIdGenerator
{
    /// <summary>Gets the shared instance.</summary>
    public static SystemIdGenerator Instance { get; } = new();

    /// <inheritdoc/>
    public string NewId()
    {
        Span<byte> bytes = stackalloc byte[SwarmId.RandomBytes];
#pragma warning disable RS0030 // This is the production I/O adapter. Simulations use a seed.
        RandomNumberGenerator.Fill(bytes);
#pragma warning restore RS0030
        return SwarmId.Format(bytes);
    }
}
