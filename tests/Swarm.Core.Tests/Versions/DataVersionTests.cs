// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Tests;

public sealed class DataVersionTests
{
    [Fact]
    public void ApplyTo_Annotations_CanBeReadAgain()
    {
        var annotations = new Annotations { Name = "password.v2", Labels = { ["tier"] = "front" } };
        new DataVersion("password", 3).ApplyTo(annotations);

        Assert.Equal("password.v3", annotations.Name);
        Assert.Equal("front", annotations.Labels["tier"]);
        Assert.Equal(new DataVersion("password", 3), DataVersion.Of(annotations));

        new DataVersion("password", 1).ApplyTo(annotations);
        Assert.Equal(("password", 1), (annotations.Name, annotations.Labels.Count));
        Assert.Equal(new DataVersion("password", 1), DataVersion.Of(annotations));
    }

    [Theory]
    [InlineData("password.v2", "password", "2", true)]
    [InlineData("Password.V2", "password", "2", true)]
    [InlineData("password.v2", "password", "3", false)]
    [InlineData("other", "password", "2", false)]
    [InlineData("password", "password", "1", false)]
    [InlineData("password.v2", "password", "two", false)]
    [InlineData("password.v2", "", "2", false)]
    public void IsValid_Labels_MustMatchTheName(string name, string first, string number, bool isValid)
    {
        var annotations = new Annotations { Name = name, Labels = { [DataVersion.NameLabel] = first, [DataVersion.NumberLabel] = number } };

        Assert.Equal(isValid, DataVersion.IsValid(annotations));
        Assert.Equal(isValid ? 2 : 1, DataVersion.Of(annotations).Number);
    }

    [Fact]
    public void Of_OrdinaryObject_IsItsOwnFirstVersion()
    {
        Assert.Equal(new DataVersion("password.v2", 1), DataVersion.Of(new Annotations { Name = "password.v2" }));
        Assert.True(DataVersion.IsValid(new Annotations { Name = "password.v2" }));
    }

    [Fact]
    public void Sort_Numbers_DecideIfClocksDiffer()
    {
        Secret[] versions = [Create(3, 7, 5), Create(1, 5, 9), Create(2, 6, 4)];

        Assert.Equal([1, 2, 3], DataVersion.Sort(versions).Select(NumberOf));
        Assert.Equal(new DataVersion("password", 4), DataVersion.GetNext(versions));
    }

    [Fact]
    public void Sort_FirstVersionWasCreatedAgain_IsTheLatestUntilTheNextVersion()
    {
        Secret[] versions = [Create(1, 8, 8), Create(2, 6, 6), Create(3, 7, 7)];

        Assert.Equal([2, 3, 1], DataVersion.Sort(versions).Select(NumberOf));
        Assert.Equal(new DataVersion("password", 4), DataVersion.GetNext(versions));
        Assert.Equal([2, 3, 1, 4], DataVersion.Sort([.. versions, Create(4, 9, 9)]).Select(NumberOf));
    }

    [Theory]
    [InlineData("password", true)]
    [InlineData("PASSWORD.v12", true)]
    [InlineData("password.v", false)]
    [InlineData("password.v2b", false)]
    [InlineData("password2", false)]
    public void HasNameOf_ObjectName_MayEndWithANumber(string objectName, bool expected) =>
        Assert.Equal(expected, DataVersion.MatchesBaseName(objectName, "password"));

    [Fact]
    public void LatestVersions_Labels_AreSortedByKind()
    {
        var annotations = new Annotations
        {
            Labels =
            {
                [DataVersion.GetFollowLabel(ResourceType.Secret, "b")] = "latest",
                [DataVersion.GetFollowLabel(ResourceType.Secret, "a")] = "latest",
                [DataVersion.GetFollowLabel(ResourceType.Config, "c")] = "latest",
                [DataVersion.GetFollowLabel(ResourceType.Secret, "pinned")] = "2",
                ["other"] = "latest",
            },
        };

        Assert.Equal(["a", "b"], DataVersion.GetFollowed(annotations, ResourceType.Secret));
        Assert.Equal(["c"], DataVersion.GetFollowed(annotations, ResourceType.Config));
        Assert.Empty(DataVersion.GetFollowed(null, ResourceType.Secret));
        Assert.Throws<SwarmException>(() => LatestVersions.Validate(annotations));
    }

    private static int NumberOf(Secret secret) => DataVersion.Of(secret.Spec.Annotations).Number;

    private static Secret Create(int number, ulong index, int second)
    {
        var annotations = new Annotations();
        new DataVersion("password", number).ApplyTo(annotations);
        var time = new Timestamp { Seconds = second };
        return new Secret
        {
            Spec = new SecretSpec { Annotations = annotations },
            Meta = new Meta
            {
                Version = new ObjectVersion { Index = index },
                CreatedAt = time,
                UpdatedAt = time,
            },
        };
    }
}
