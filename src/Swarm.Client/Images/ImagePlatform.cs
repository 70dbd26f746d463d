// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A platform on which an image runs. Immutable.</summary>
/// <param name="Os">The operating system, for example <c>linux</c>.</param>
/// <param name="Architecture">The processor architecture, for example <c>amd64</c> or <c>arm</c>.</param>
/// <param name="Variant">The variant of the architecture, for example <c>v7</c>. Empty if there is none.</param>
internal sealed record ImagePlatform(string Os, string Architecture, string Variant);
