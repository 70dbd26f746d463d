// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>Thrown when an operation on a private engine fails.</summary>
public sealed class PrivateEngineException(string message) : Exception(message);
