// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Generates IDs using the operating system's random number generator. Thread-safe.</summary>
internal sealed class SystemIdGenerator : IIdGenerator
{
    public string NewId()
    {
        Span<byte> bytes = stackalloc byte[SwarmId.RandomBytes];
#pragma warning disable RS0030 // This is the production I/O adapter. Simulations use a seed.
        RandomNumberGenerator.Fill(bytes);
#pragma warning restore RS0030
        return SwarmId.Format(bytes);
    }
}
