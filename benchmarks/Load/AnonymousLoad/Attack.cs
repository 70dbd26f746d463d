// SPDX-License-Identifier: Apache-2.0
namespace Load.AnonymousLoad;

internal enum Attack
{
    /// <summary>Sends many large manager-only requests and never completes them.</summary>
    Large,

    /// <summary>Sends many join requests and never completes them.</summary>
    Unfinished,

    /// <summary>Sends join requests one byte at a time.</summary>
    Slow,

    /// <summary>Connects, but never starts the TLS handshake.</summary>
    Silent,
}
