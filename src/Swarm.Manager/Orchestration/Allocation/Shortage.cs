// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Orchestration.Allocation;

/// <summary>The reason why an object must wait.</summary>
/// <param name="Key">Identifies what the object waits for, for example the id of a network. Changes of it signal this key.</param>
/// <param name="Message">
/// The reason for people, in one line: what is missing, then what to do. It must not change while nothing changes.
/// </param>
internal sealed record Shortage(string Key, string Message);
