// SPDX-License-Identifier: Apache-2.0
namespace Load.AnonymousLoad;

/// <summary>The kinds of clients.</summary>
internal enum Attack
{
    /// <summary>Sends many large requests that only managers may send, and never finishes them.</summary>
    Large,

    /// <summary>Sends many requests to join, and never finishes them.</summary>
    Unfinished,

    /// <summary>Sends requests to join, one byte at a time.</summary>
    Slow,

    /// <summary>Connects, but never starts the TLS handshake.</summary>
    Silent,
}
