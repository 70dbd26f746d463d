// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The status of a warm pool.</summary>
/// <param name="Name">The pool's name.</param>
/// <param name="Image">The container image or process executable.</param>
/// <param name="Size">How many unclaimed instances it should have.</param>
/// <param name="Ready">How many are ready to be claimed.</param>
/// <param name="Message">Why instances are pending or failing, or empty.</param>
public sealed record SandboxPool(string Name, string Image, int Size, int Ready, string Message);
