// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using static Swarm.EngineApi.Tests.Standalone.Samples;

namespace Swarm.EngineApi.Tests.Standalone;

public sealed class EngineTableTests
{
    private readonly EngineTable _state = Cluster(PlacementStrategy.Spread, Engine("node-1"), Engine("node-2"));

    [Fact]
    public void Find_EachFormOfReference_FindsTheContainer()
    {
        _state.SetContainer("id-of-node-1", Container("abc1", "web"), Now);
        _state.SetContainer("id-of-node-2", Container("abd2", "db"), Now);

        foreach (string reference in (string[])["web", "node-1/web", "abc", "node-1/abc1", "abc1".PadRight(64, '0')])
        {
            FoundContainer found = Assert.Single(_state.Find(reference));
            Assert.Equal(("node-1/web", "tcp://node-1:2375", true), (found.FullName, found.Address, found.IsReady));
        }

        Assert.Equal(2, _state.Find("ab").Count);
        foreach (string reference in (string[])["", "node-1/", "node-2/web", "node-3/web", "we"])
        {
            Assert.Empty(_state.Find(reference));
        }
    }

    [Fact]
    public void Find_NameThatIsAlsoTheStartOfAnId_PrefersTheName()
    {
        _state.SetContainer("id-of-node-1", Container("abc1", "web"), Now);
        _state.SetContainer("id-of-node-2", Container("1234", "abc"), Now);

        Assert.Equal("node-2/abc", Assert.Single(_state.Find("abc")).FullName);
    }

    [Fact]
    public void Disconnect_ContainersStayKnown_AndReturnWithTheEngine()
    {
        _state.SetContainer("id-of-node-1", Container("abc1", "web"), Now);
        _state.SetContainer("id-of-node-1", Container("abc2", "old"), Now);

        _state.Disconnect("tcp://node-1:2375");

        Assert.False(Assert.Single(_state.Find("web")).IsReady);

        // In the meantime, one container was removed and another one was created.
        Assert.Null(_state.Connect("tcp://node-1:2375", Engine("node-1"), [Container("abc1", "web"), Container("abc3", "new")], Now));

        Assert.True(Assert.Single(_state.Find("web")).IsReady);
        Assert.Empty(_state.Find("old"));
        Assert.Single(_state.Find("new"));
    }

    [Fact]
    public void Connect_SameNameOrIdAtAnotherAddress_IsRejectedWithTheRemedy()
    {
        string? name = _state.Connect("tcp://other:2375", Engine("node-1") with { Id = "other" }, [], Now);
        string? id = _state.Connect("tcp://other:2375", Engine("node-1") with { Name = "other" }, [], Now);

        MessageAssert.Mentions(name, "same name", "tcp://node-1:2375", "hostname");
        Assert.StartsWith("it has the same ID as the engine at tcp://node-1:2375", id, StringComparison.Ordinal);
        Assert.Equal(2, _state.Engines.Count());
    }

    [Fact]
    public void Connect_OtherEngineAtTheAddress_ReplacesTheFormerOne()
    {
        _state.SetContainer("id-of-node-1", Container("abc1", "web"), Now);

        Assert.Null(_state.Connect("tcp://node-1:2375", Engine("node-1") with { Id = "new" }, [], Now));

        Assert.Empty(_state.Find("web"));
        Assert.Equal(["new", "id-of-node-2"], _state.Engines.Select(static e => e.Details.Id));
    }

    [Fact]
    public void Connect_NoEngine_IsRejected() =>
        MessageAssert.Mentions(_state.Connect("tcp://x:80", Engine("x") with { Id = "" }, [], Now), "not a Docker Engine");

    [Fact]
    public void TryReserveName_InUse_NamesTheOwner()
    {
        _state.SetContainer("id-of-node-1", Container("abc1", "web"), Now);

        Assert.False(_state.TryReserveName("web", out FoundContainer? owner));
        Assert.Equal("node-1/web", owner!.FullName);
        Assert.True(_state.TryReserveName("db", out _));
        Assert.False(_state.TryReserveName("db", out owner));
        Assert.Null(owner);
        _state.ReleaseName("db");
        Assert.True(_state.TryReserveName("db", out _));
    }

    [Fact]
    public void FindByAffinity_NamesAndLabels_FindTheEnginesOfTheContainers()
    {
        _state.SetContainer("id-of-node-1", Container("abc1", "web", labels: """{"tier":"front"}"""), Now);
        _state.SetContainer("id-of-node-2", Container("abd2", "db"), Now);

        Assert.Equal(["id-of-node-1"], Find("container==web"));
        Assert.Equal(["id-of-node-2"], Find("container!=we*"));
        Assert.Equal(["id-of-node-1"], Find("tier==front"));
        Assert.Equal(["id-of-node-2"], Find("tier!=front"));
        Assert.Empty(Find("container==cache"));

        IEnumerable<string> Find(string text) => _state.FindByAffinity(PlacementExpression.Parse("affinity", text)).Engines;
    }

    [Theory]
    [InlineData("storage==ssd")]
    [InlineData("engine.labels.storage==ssd")]
    [InlineData("node==node-1")]
    [InlineData("node==id-of-node-1")]
    [InlineData("node.hostname==node-1")]
    [InlineData("node!=node-2")]
    public void FindByConstraint_LabelsAndProperties_FindTheEngine(string constraint)
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1", "storage=ssd"), Engine("node-2", "storage=disk"));

        Assert.Equal(["id-of-node-1"], state.FindByConstraint(PlacementExpression.Parse("constraint", constraint)).Engines);
    }

    [Theory]
    [InlineData("storagedriver==overlay2")]
    [InlineData("kernelversion==6.*")]
    [InlineData("operatingsystem==Debian*")]
    [InlineData("ostype==linux")]
    [InlineData("node.platform.arch==x86_64")]
    public void FindByConstraint_PropertyOfAllEngines_FindsAll(string constraint) =>
        Assert.Equal(2, _state.FindByConstraint(PlacementExpression.Parse("constraint", constraint)).Engines.Count);
}
