// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Google.Protobuf.Reflection;

namespace Swarm.Api;

/// <summary>Prevents a race in Google.Protobuf that can make messages unusable for the whole process.</summary>
/// <remarks>
/// Google.Protobuf 3.36 caches extensions in an unsynchronized dictionary. Creating descriptors concurrently can corrupt it, leaving a
/// file's messages permanently throwing <see cref="TypeInitializationException"/>
/// (https://github.com/protocolbuffers/protobuf/issues/29696). This class disables the cache process-wide. That does not slow down this
/// package's messages, and affects startup only in applications with very many interdependent proto files.
/// </remarks>
internal static class ProtobufCaches
{
    [ModuleInitializer]
    internal static void Disable() => FileDescriptor.DisableExtensionCaching();
}
