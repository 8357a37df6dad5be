help-intro = What each page is for, and what to watch out for. Your role and your plan decide which pages you have.
help-contents = Contents
