// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>An operation of a private engine failed. The message contains the reason.</summary>
public sealed class PrivateEngineException(string message) : Exception(message);
