// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Reflection;
using Google.Protobuf.Reflection;
using Swarm.Api.Ext;
using Xunit;

namespace Swarm.Api.Tests;

public sealed class ProtobufCachesTests
{
    /// <summary>
    /// This dictionary is corrupted if two threads populate it, so it must stay empty. If a new version of Google.Protobuf removes it,
    /// delete <c>ProtobufCaches</c>.
    /// </summary>
    [Fact]
    public void Descriptors_LeaveTheSharedDictionaryEmpty()
    {
        Assert.NotNull(ProcessSpec.Descriptor);
        FieldInfo? cache = typeof(FileDescriptor).GetField("allDependedExtensionsCache", BindingFlags.Static | BindingFlags.NonPublic);
        Assert.NotNull(cache);
        Assert.Empty(Assert.IsAssignableFrom<ICollection>(cache.GetValue(null)));
    }
}
